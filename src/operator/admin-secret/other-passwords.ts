export { tryEachPassword } from '../servers/passwords.ts'
