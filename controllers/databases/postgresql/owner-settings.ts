/**
 * Undoes `ALTER DATABASE … SET` for the admin user's sessions in an application's database. The owner can set anything that
 * a user can, and many of those settings would end a session, reject its writes, or change the results of its queries.
 *
 * Only the database's own settings are reset, and never those of the admin database. The operator therefore still notices
 * that an administrator has made the server or the admin user read-only.
 */
import type { AdminUser } from './admin-user.ts'
import type { ClientOptions } from './client.ts'

export const overrideOwnerSettings = ({ hasTransactionTimeout }: AdminUser): ClientOptions => ({
  // These are set at login, because the database's values could terminate the session before its first query has finished.
  settings: {
    local_preload_libraries: '',
    tcp_user_timeout: '0',
    // A parallel worker starts with the database's settings, including its timeouts.
    max_parallel_workers_per_gather: '0',
    ...(hasTransactionTimeout && { transaction_timeout: '0' }),
  },
  resetsDatabaseSettings: true,
})
