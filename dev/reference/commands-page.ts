/** Builds docs/reference/commands.md from the help of the commands. */
import { Command } from 'commander'
import { parseCommandLine } from '../../src/cli/command-line.ts'
import { declareCommands } from '../../src/cli/commands.ts'
import { helpOf } from '../../src/kubectl/help.ts'

const INTRODUCTION = `# Commands

<!-- Do not edit: "npm run docs:reference" generates this page from the help of the commands. -->

This page shows the \`--help\` of every command. [Installing](../installation/installing.md#install-the-command-line-tools) puts the commands on your \`PATH\`, and
[the kubectl page](../people/connecting-with-kubectl.md) explains the usual tasks.`

/** The arguments that select this command, followed by those of its subcommands. */
function pathsOf(command: Command, path: readonly string[] = []): readonly (readonly string[])[] {
  return [path, ...command.commands.flatMap((child) => pathsOf(child, [...path, child.name()]))]
}

function mintonceHelp(path: readonly string[]): string {
  const parsed = parseCommandLine([...path, '--help'])
  if (parsed.is !== 'help') throw new Error(`mintonce ${path.join(' ')} has no help`)
  return parsed.text
}

export function commandsPage(): string {
  const program = new Command('mintonce')
  declareCommands(program, () => undefined)
  const commands = [
    { name: 'kubectl mint', help: helpOf('mint') },
    { name: 'kubectl revoke', help: helpOf('revoke') },
    ...pathsOf(program).map((path) => ({ name: ['mintonce', ...path].join(' '), help: mintonceHelp(path) })),
  ]
  const contents = commands.map(({ name }) => `- [\`${name}\`](#${name.replaceAll(' ', '-')})`).join('\n')
  const sections = commands.map(({ name, help }) => `## ${name}\n\n\`\`\`text\n${help.trim()}\n\`\`\``)
  return `${[INTRODUCTION, contents, ...sections].join('\n\n')}\n`
}
