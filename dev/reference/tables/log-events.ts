/** What each event in the log means. test/unit/docs/reference.test.ts demands exactly the events of `LogEvent`. */
import type { LogEvent } from '../../../src/core/log-events.ts'

type Row = readonly [level: string, meaning: string]

export const LOG_EVENTS = {
  passwords: {
    credential: [
      'info; error for a `5xx`',
      'A request to mint or revoke a password was handled. The entry includes the user and the outcome. If the change is stored but is known to have no effect, `noEffect` gives the cause.',
    ],
    list_aborted: [
      'error; info if the caller has gone or stopped reading',
      'A [long list](api.md#lists) failed after its response had begun, and the connection was closed. The entry includes the cause.',
    ],
    refused: [
      'info; error for a `5xx`; warn for `cross_origin`',
      'A request to read Credentials has failed. With the reason `cross_origin`, [a browser on another origin](api.md#http-status-codes) has tried to write.',
    ],
    expired: ['info', 'A password has expired and was revoked.'],
    expiry_failed: [
      'warn or error',
      '[Overdue passwords](../people/offboarding-and-access-reviews.md#overdue-passwords) may still work.',
    ],
    login: ['info or warn', 'The Login controller has taken a step for a Login.'],
    account_set: ['info or warn', 'The operator has written an Event for an AccountSet.'],
    account_set_deleted: [
      'info; warn for `Unfinished`',
      'The operator is done with a [deleted AccountSet](revocation.md#when-an-accountset-is-deleted). The `outcome` is `Locked`, `Returned`, `OtherCluster`, or `Unfinished` if passwords may still work.',
    ],
    user_repaired: [
      'warn',
      'The operator has [undone a change](database-users.md#repairs) to a database user. The entry includes the `username` and the kind of `change`.',
    ],
  },
  normal: {
    listening: ['info', 'mintonce has started, and accepts requests.'],
    metrics_listening: ['info', 'The port for metrics is open.'],
    started: ['info', 'The Login controller or the operator has started.'],
    draining: ['info', 'mintonce is stopping.'],
    stopped: ['info', 'A process has stopped.'],
    ca_created: ['info', 'mintonce has created its CA.'],
    ca_renewed: ['info', 'mintonce has renewed its CA.'],
    ca_injected: ['info', 'mintonce has injected its CA into the APIService.'],
    serving_certificate_read: ['info', 'mintonce has loaded its certificate.'],
    request_header_read: [
      'info',
      "mintonce has loaded the cluster's settings for [the front proxy](../operations/security-and-permissions.md#the-front-proxy).",
    ],
    issuer_keys_read: ['info', "mintonce has loaded an OIDC issuer's keys."],
  },
  problems: {
    kube_refused: [
      'warn or info',
      'The API server rejected a write. The entry includes the reason. It also reports reads that were denied and then allowed on retry.',
    ],
    access_review_error: ['warn', "The API server reported an error while denying a caller's access."],
    token_review_error: [
      'info',
      "The API server has rejected a caller's token. The entry includes the reason.",
    ],
    certificate_upkeep_failed: ['warn', 'mintonce could not renew its certificate and will retry.'],
    serving_certificate_unread: ['warn', 'mintonce could not load its certificate and will retry.'],
    request_header_unread: ['warn', "mintonce could not load the front proxy's settings and will retry."],
    issuer_unavailable: ['warn', "mintonce could not load an issuer's keys and will retry."],
    pass_failed: [
      'warn; debug for a conflict',
      'The Login controller or the operator could not finish its work on an object. It will retry.',
    ],
    watch_failed: [
      'warn',
      'The Login controller or the operator has lost a watch. It will retry. The level is `info` if the controller can do without the watch.',
    ],
    request_header_refused: [
      'error',
      "The cluster's settings for the front proxy are unsafe. The entry includes the required setting.",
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
    event_failed: ['warn', 'The Login controller or the operator could not write a Kubernetes Event.'],
    crashed: ['error', 'A process has crashed. Please report this as a bug.'],
    misconfigured: [
      'error',
      'A worker has invalid settings, or cannot use the Kubernetes API. The field `message` names the cause.',
    ],
    metrics_failed: ['error', 'mintonce could not answer a scrape. Please report this as a bug.'],
    clock_differs: [
      'warn',
      "mintonce's clock differs from the API server's. See [Clock skew](../mint-service/accounts-and-engines.md#how-quickly-passwords-expire).",
    ],
  },
  sync: {
    sync: ['info; error for a `5xx`', 'A sync was requested.'],
    hinted: ['info; error for a `5xx`', 'An event or a tick has arrived.'],
    sweep: ['info', 'A sweep has finished.'],
    sweep_not_started: ['info', 'A tick has arrived during a sweep, or within ten seconds of the last one.'],
    account_secret: ['info', 'A sync, an event or a sweep has written or deleted a Secret.'],
    admission: ['debug; info for a denial; error for a `5xx`', 'A webhook has responded.'],
    admission_listening: ['info', "The webhooks' port is open."],
    sync_failed: ['warn', 'A sync has failed.'],
    sweep_failed: ['warn or error', 'A sweep has failed, or a part of it.'],
    adoption_failed: ['warn', 'The adoption of Secrets by a release has failed.'],
    sweep_skipped: ['warn', 'A sweep has skipped a kind whose definition is invalid.'],
    client_ca_unread: ['warn', 'The file in `MINTONCE_ADMISSION_CLIENT_CA_FILE` could not be read.'],
  },
  trustAnchor: {
    anchor_secret: ['info', 'mintonce has written or deleted the copy of a CA.'],
    anchor_sweep: ['info', 'A sweep of all CAs has finished.'],
    anchor_failed: ['warn', 'The work on one CA has failed.'],
    anchor_sweep_failed: ['warn', 'A sweep of all CAs has failed.'],
  },
  conversion: {
    conversion_progress: ['info', 'Reports the progress of a run.'],
    conversion_release: ['info', 'A run has finished one release.'],
    conversion_end: ['info', 'A run has ended.'],
    conversion_skipped: [
      'warn',
      'A run has skipped something. The entry includes [the cause](platform-reasons.md#why-a-conversion-leaves-something-out), and what to do.',
    ],
    conversion_not_rotated: ['warn', "The password of one of the platform's accounts was not rotated."],
    conversion_note: ['warn', 'Something else needs your attention.'],
    conversion_failed: ['error', 'A run has stopped. The entry includes the reason.'],
  },
} satisfies Record<string, Partial<Record<LogEvent, Row>>>
