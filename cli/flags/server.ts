/** `--server` and the options for its token and its CA, for the commands that use Credentials. */
import type { OptionValues, Command as Parser } from 'commander'
import { type GivenServer, SERVER_HELP } from '../kubectl/server/options.ts'

export const addServerOptions = (parser: Parser): Parser =>
  parser
    .option('--server <URL>', SERVER_HELP.url)
    .option('--token-file <PATH>', SERVER_HELP.tokenFile)
    .option('--token-command <COMMAND>', SERVER_HELP.tokenCommand)
    .option('--ca-file <PATH>', SERVER_HELP.caFile)

/**
 * Collects the `--server` options as they were given. The environment supplies the defaults later, when the command
 * runs.
 */
export const serverOf = ({ server, tokenFile, tokenCommand, caFile }: OptionValues): GivenServer => ({
  url: server,
  tokenFile,
  tokenCommand,
  caFile,
})
