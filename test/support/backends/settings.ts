export const EVENTS_KEY = 'key-of-the-event-sources'
export const FLUX_KEY = 'key-of-the-notification-controller'

/** For a busy machine. A longer limit for calls would not help: a mint's reads get the deadline less two calls. */
export const PATIENT = { MINTONCE_KUBE_TIMEOUT_SECONDS: '15', MINTONCE_DEADLINE_SECONDS: '50' } as const

/** Definitions are not cached, so each test sees its own. Debug logs give the secrecy suite the most to search. */
export const SETTINGS = {
  MINTONCE_DEFINITIONS_MAX_AGE_SECONDS: '0',
  MINTONCE_LOG_LEVEL: 'debug',
  ...PATIENT,
  MINTONCE_GRACE_SECONDS: '1',
  MINTONCE_EXPIRY: 'tick',
  MINTONCE_EVENTS_KEYS: EVENTS_KEY,
  // The function's ServiceAccount doubles as an event source.
  MINTONCE_EVENTS_AUDIENCE: 'mintonce',
  MINTONCE_EVENTS_SENDERS: 'system:serviceaccount:mintonce:mintonce',
  MINTONCE_FLUX_KEYS: FLUX_KEY,
  MINTONCE_TRUST_ANCHORS: 'on',
} as const
