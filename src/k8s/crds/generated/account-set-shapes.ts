// Code generated from deploy/operator/crd.yaml by `npm run generate`. DO NOT EDIT.

export const SERVER_SPEC = {
  engine: String,
  adminSecret: String,
  adminSecretKeys: {
    username: String,
    password: String,
    host: String,
    port: String,
    database: String,
  },
  adminUser: String,
  host: String,
  port: Number,
  database: String,
  createDatabase: Boolean,
  additionalDatabases: [String],
  owners: [String],
  adminDatabase: String,
  clientHost: String,
  replicas: [String],
  clusterName: String,
  allowOpenSessions: Boolean,
  tls: {
    mode: String,
    caSecret: String,
  },
  clientTLS: {
    mode: String,
    caSecret: String,
  },
  adminAuth: String,
  poolerAuth: {
    user: String,
  },
  tunnel: {
    service: String,
    port: Number,
  },
}

export const ACCOUNT_SPEC = {
  name: String,
  username: String,
  users: Number,
  access: String,
  role: String,
  memberOf: [String],
  privileges: [String],
  deliverTo: String,
  maxTTL: String,
  notAfter: String,
  adopt: Boolean,
  dualPassword: Boolean,
  requireReason: Boolean,
}

export const TEAM_SPEC = {
  name: String,
  access: String,
  role: String,
  memberOf: [String],
  privileges: [String],
  maxTTL: String,
  notAfter: String,
  requireReason: Boolean,
}

export const ACCOUNT_SET_SPEC = {
  server: SERVER_SPEC,
  accounts: [ACCOUNT_SPEC],
  teams: [TEAM_SPEC],
}

export const USER_STATUS = {
  credential: String,
  username: String,
  secretVersion: String,
  state: String,
  message: String,
  warnings: [String],
  missingRights: String,
  bypasses: [String],
  unequalUsers: String,
  exclusiveAccess: String,
  blockingCode: String,
  hasOtherPassword: Boolean,
  hasStalePassword: Boolean,
  isEndedByDeletion: Boolean,
  hasRetiredPassword: Boolean,
  expiredAt: String,
  staysLocked: Boolean,
  keepsSessions: Boolean,
  uncheckedReplicas: [String],
  afterRevoke: String,
  sessions: {
    count: Number,
    addresses: [String],
    checkedAt: String,
  },
}

export const TEAM_STATUS = {
  name: String,
  credential: String,
  secretVersion: String,
  state: String,
  message: String,
  warnings: [String],
  missingRights: String,
  bypasses: [String],
  keepsSessions: Boolean,
  mayHaveLostMembers: Boolean,
  people: Number,
  appliedVersions: String,
  uncheckedReplicas: [String],
  uncheckedVersions: String,
  staleVersions: String,
  endedByDeletionVersions: String,
  expired: [{
    at: String,
    versions: String,
  }],
  unapplied: [{
    credential: String,
    secretVersion: String,
    state: String,
    message: String,
  }],
}

export const STRAY_USER = {
  username: String,
  state: String,
  accountSet: String,
  message: String,
}

export const REMOVALS = {
  users: [{
    username: String,
    revokeId: String,
  }],
  teams: [String],
  teamTimes: [{
    name: String,
    removedAt: String,
  }],
}

export const OTHER_USERS = {
  count: Number,
  names: [String],
  orphaned: [{
    name: String,
    accountSet: String,
  }],
}

export const REPAIRED_USER = {
  username: String,
  change: String,
  count: Number,
  repairedAt: String,
}

export const POOLER_AUTH_STATUS = {
  settings: String,
  message: String,
}

export const REPLICAS_STATUS = {
  unlisted: Number,
  unreachable: String,
}

export const CLUSTER_STATUS = {
  id: String,
  heldAt: String,
  takeOver: String,
  isShared: Boolean,
}

export const ACCOUNT_SET_CONDITION = {
  type: String,
  status: String,
  reason: String,
  message: String,
  observedGeneration: Number,
  lastTransitionTime: String,
}

export const ACCOUNT_SET_STATUS = {
  observedGeneration: Number,
  users: [USER_STATUS],
  teams: [TEAM_STATUS],
  strayUsers: [STRAY_USER],
  removed: REMOVALS,
  otherUsers: OTHER_USERS,
  repairs: [REPAIRED_USER],
  poolerAuth: POOLER_AUTH_STATUS,
  replicas: REPLICAS_STATUS,
  adminUserId: String,
  adminIsSuperuser: Boolean,
  cluster: CLUSTER_STATUS,
  inheritedClientTLS: String,
  needsClientTLS: Boolean,
  conditions: [ACCOUNT_SET_CONDITION],
}
