/** What each event in the log means. test/unit/docs/reference.test.ts demands exactly the events of `LogEvent`. */
import type { LogEvent } from '../../../src/core/log-events.ts'

type Row = readonly [level: string, meaning: string]

export const LOG_EVENTS = {
  passwords: {
    credential: [
      'info; error for a `5xx`',
      'Somebody minted or revoked, or tried to. The line names the user and the outcome.',
    ],
    refused: [
      'info; error for a `5xx`; warn for `cross_origin`',
      'A request to read Credentials has failed. With the reason `cross_origin`, [a browser on another origin](../errors.md#a-browser-on-another-origin) has tried to write.',
    ],
    expired: ['info', 'A password has reached its deadline, and was revoked.'],
    expiry_failed: ['warn or error', '[Overdue passwords](../expiry.md#overdue-passwords) may still work.'],
    login: ['info or warn', 'The helper has taken a step for a Login.'],
    account_set: ['info or warn', 'The operator has written an Event for an AccountSet.'],
    user_repaired: [
      'warn',
      'The operator has [undone a change](../guarantees.md#repairs) to a database user. The line has the `username` and the kind of `change`.',
    ],
  },
  normal: {
    listening: ['info', 'mintonce has started, and accepts requests.'],
    metrics_listening: ['info', 'The port for metrics is open.'],
    started: ['info', 'The helper or the operator has started.'],
    draining: ['info', 'mintonce is stopping.'],
    stopped: ['info', 'A process has stopped.'],
    ca_created: ['info', 'mintonce has made its CA.'],
    ca_renewed: ['info', 'mintonce has renewed its CA.'],
    ca_injected: ['info', 'mintonce has put its CA into the APIService.'],
    serving_certificate_read: ['info', 'mintonce has loaded its certificate.'],
    request_header_read: [
      'info',
      "mintonce has loaded the cluster's settings for [the front proxy](../security.md#the-front-proxy).",
    ],
    issuer_keys_read: ['info', "mintonce has loaded an OIDC issuer's keys."],
  },
  problems: {
    kube_refused: [
      'warn or info',
      'The API server has refused a write, and the line says why. It also reports a read that was refused, and allowed at the second try.',
    ],
    access_review_error: ['warn', "The API server reported an error when it denied a caller's rights."],
    token_review_error: ['info', "The API server has rejected a caller's token, and the line says why."],
    certificate_upkeep_failed: ['warn', 'mintonce could not renew its certificate, and will try again.'],
    serving_certificate_unread: ['warn', 'mintonce could not load its certificate, and will try again.'],
    request_header_unread: [
      'warn',
      "mintonce could not load the front proxy's settings, and will try again.",
    ],
    issuer_unavailable: ['warn', "mintonce could not load an issuer's keys, and will try again."],
    pass_failed: [
      'warn; debug for a conflict',
      'The helper or the operator could not finish its work on an object. It will try again.',
    ],
    watch_failed: ['warn', 'The helper or the operator has lost a watch. It will try again.'],
    request_header_refused: [
      'error',
      "The cluster's settings for the front proxy are unsafe. The line says what to set.",
    ],
    client_certificate_untrusted: [
      'warn',
      "A caller's client certificate does not have the front proxy's CA.",
    ],
    front_proxy_not_allowed: ['warn', "A caller's client certificate does not have the front proxy's name."],
    issuer_slash_differs: [
      'warn',
      "A token's issuer differs from the configured URL only in the last slash. Correct the URL.",
    ],
    event_lost: ['warn', 'mintonce could not write a Kubernetes Event.'],
    event_failed: ['warn', 'The helper or the operator could not write a Kubernetes Event.'],
    crashed: ['error', 'A process has crashed. This is a bug, so please report it.'],
    metrics_failed: ['error', 'mintonce could not answer a scrape. This is a bug, so please report it.'],
    clock_differs: ['warn', "mintonce's clock differs from the API server's. See [Expiry](../expiry.md)."],
  },
  sync: {
    sync: ['info; error for a `5xx`', 'Somebody has called a sync.'],
    hinted: ['info; error for a `5xx`', 'An event or a tick has arrived.'],
    sweep: ['info', 'A sweep has finished.'],
    account_secret: ['info', 'A sync, an event or a sweep has written or deleted a Secret.'],
    admission: ['debug; info for a refusal; error for a `5xx`', 'A webhook has answered.'],
    admission_listening: ['info', "The webhooks' port is open."],
    sync_failed: ['warn', 'A sync has failed.'],
    sweep_failed: ['warn or error', 'A sweep has failed, or a part of it.'],
    adoption_failed: ['warn', 'The adoption of Secrets by a release has failed.'],
    sweep_skipped: ['warn', 'A sweep has left out a kind, because its definition is wrong.'],
    client_ca_unread: ['warn', 'The file in `MINTONCE_ADMISSION_CLIENT_CA_FILE` could not be read.'],
  },
  trustAnchor: {
    anchor_secret: ['info', 'mintonce has written or deleted the copy of a CA.'],
    anchor_sweep: ['info', 'A pass over all CAs has finished.'],
    anchor_failed: ['warn', 'The work on one CA has failed.'],
    anchor_sweep_failed: ['warn', 'A pass over all CAs has failed.'],
  },
  conversion: {
    conversion_progress: ['info', 'The line says how far a run is.'],
    conversion_release: ['info', 'A run has finished one release.'],
    conversion_end: ['info', 'A run has ended.'],
    conversion_skipped: [
      'warn',
      'A run has left something out. The line has [the cause](platform-reasons.md#why-a-conversion-leaves-something-out), and what to do.',
    ],
    conversion_not_rotated: ['warn', "The password of one of the platform's accounts was not rotated."],
    conversion_note: ['warn', 'Something else needs your attention.'],
    conversion_failed: ['error', 'A run has stopped, and the line says why.'],
  },
} satisfies Record<string, Partial<Record<LogEvent, Row>>>
