// Code generated from deploy/logins/crd.yaml by `npm run generate`. DO NOT EDIT.

export const LOGIN_SPEC = {
  credentials: {
    namespace: String,
    names: [String],
  },
  secret: {
    name: String,
    type: String,
    labels: Object,
    annotations: Object,
    data: Object,
    caFile: String,
  },
  rotation: {
    schedule: String,
    timeZone: String,
    suspend: Boolean,
    skipChecks: Boolean,
    sessionTimeoutSeconds: Number,
  },
  restart: Boolean,
  overlapSeconds: Number,
  settleSeconds: Number,
  readyDuringOverlap: Boolean,
  standbyLagSeconds: Number,
}

export const WORKLOAD_RESTART = {
  workload: String,
  wasServing: Boolean,
  hasReadyPod: Boolean,
}

export const LOGIN_CONDITION = {
  type: String,
  status: String,
  reason: String,
  message: String,
  observedGeneration: Number,
  lastTransitionTime: String,
}

export const LOGIN_STATUS = {
  observedGeneration: Number,
  active: {
    namespace: String,
    name: String,
    id: String,
    revision: Number,
  },
  retiring: [{
    namespace: String,
    name: String,
    id: String,
  }],
  claim: {
    namespace: String,
    name: String,
    helper: String,
  },
  delivering: [{
    namespace: String,
    name: String,
    id: String,
  }],
  restarts: [WORKLOAD_RESTART],
  observedRequest: String,
  lastRotationTime: String,
  nextRotationTime: String,
  waitingFor: String,
  hasLockedOutPods: Boolean,
  conditions: [LOGIN_CONDITION],
}
