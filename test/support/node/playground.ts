/** `npm run playground`, in the shell of `npm run node`: installs a platform, a PostgreSQL and mintonce to try by hand. */
import { logsIn, mint } from './cluster.ts'
import { installApiService, prepareApiService } from './install.ts'
import { installPlatform } from './platform.ts'

console.log('Installing the operators, a PostgreSQL and mintonce (about a minute)')
await installPlatform()
const page = await prepareApiService()
await installApiService(page).finally(page.remove)
await logsIn('web', await mint('postgres-orders.web'))
console.log(`A minted password has logged in. Try it yourself:

  npm run build
  password=$(bin/kubectl-mint postgres-orders.web -n tenant-acme --wait -o password)
  kubectl -n toolbox exec toolbox -c psql -- psql "postgresql://web:$password@postgres-orders-rw.tenant-acme/app" -c 'select user'`)
