/**
 * Shell completion: `highwater completion bash` prints a script, which calls
 * `highwater complete -- <words>` at every tab. The command definitions supply commands and
 * options. The cluster supplies topics, groups, queues, subjects and broker ids.
 */
import tab from '@bomb.sh/tab/commander'
import type { Command } from 'commander'
import type { ClusterClient } from '#client'
import { listBrokers, listGroups } from '#client/admin'
import { listQueues } from '#libraries/queue'
import { useClient } from './command-kit.ts'
import { commands } from './commands/index.ts'
import { oneLine } from './output.ts'
import type { ChosenCluster } from './profile.ts'
import { openRegistry } from './schemas/registry.ts'

/** A short timeout: offering no names is better than blocking the shell. */
const ASK_MS = 700

/**
 * Names that are safe to offer. Anybody who may join a group chooses its name, and Bash's
 * `compgen -W` expands each word, so it would run the command in `$(…)`.
 */
const PLAIN_WORD = /^[\p{L}\p{N}_.:@+=,/-]+$/u

const HELP = `
Examples:
  $ source <(highwater completion bash)                                  in ~/.bashrc
  $ highwater completion zsh > "\${fpath[1]}/_highwater"
  $ highwater completion fish > ~/.config/fish/completions/highwater.fish
  $ highwater completion powershell | Out-String | Invoke-Expression     in $PROFILE
`

/** Adds `completion` and `complete`, and all other commands so that they can be completed. */
export async function register(program: Command, argv: readonly string[]): Promise<void> {
  for (const command of commands) (await command.load()).register(program)
  const root = tab(program, { completionCommandName: 'completion' })
  program.commands
    .find((command) => command.name() === 'completion')
    ?.description('Print a script that completes commands in a shell')
    .addHelpText('after', HELP)
  if (argv[0] !== 'complete') return
  const words = argv.slice(argv.indexOf('--') + 1)
  const wanted = wantedNames(words)
  if (wanted === null) return
  const names = (await namesOf(wanted, words)).filter(
    (name) => PLAIN_WORD.test(name) && name === oneLine(name),
  )
  for (const command of root.commands.values()) {
    for (const argument of command.arguments.values()) {
      // In `config describe topic <name>` the argument is called `name`, not `topic`.
      const isName = argument.name === wanted || (words[0] === 'config' && argument.name === 'name')
      if (!isName) continue
      argument.handler = (complete) => {
        for (const name of names) complete(name, wanted)
      }
    }
  }
}

type Kind = 'topic' | 'group' | 'queue' | 'broker' | 'subject'

const ASK: Readonly<
  Record<Kind, (client: ClusterClient, cluster: ChosenCluster) => Promise<string[]>>
> = {
  topic: topicNames,
  group: groupNames,
  queue: queueNames,
  broker: brokerNames,
  subject: subjectNames,
}

/** The kind of name to complete at the cursor, or null if the cluster need not be asked. */
function wantedNames(words: readonly string[]): Kind | null {
  const [command, subcommand, kind] = words
  const atCursor = words.at(-1) ?? ''
  if (atCursor.startsWith('-')) return null
  if (command === 'produce' || command === 'consume') return words.length > 1 ? 'topic' : null
  if (command === 'config')
    return words.length === 4 && (kind === 'topic' || kind === 'group') ? kind : null
  if (words.length < 3 || subcommand === undefined) return null
  if (command === 'reassign')
    return subcommand === 'plan' || subcommand === 'cancel' ? 'topic' : null
  if (command === 'schema') return words.length === 3 && subcommand !== 'copy' ? 'subject' : null
  if (command === 'queue') return words.length === 3 ? command : null
  return command === 'topic' || command === 'group' || command === 'broker' ? command : null
}

async function namesOf(kind: Kind, words: readonly string[]): Promise<string[]> {
  const option = words.findIndex((word) => word === '-b' || word === '--bootstrap')
  const bootstrap = option < 0 ? undefined : words[option + 1]
  const data = words.includes('--data') ? words[words.indexOf('--data') + 1] : undefined
  const options = {
    timeout: ASK_MS,
    ...(bootstrap !== undefined && { bootstrap }),
    ...(data !== undefined && { data }),
  }
  try {
    return await useClient(options, ASK[kind])
  } catch {
    // Stay silent: an error message would appear in the line that the user is typing.
    return []
  }
}

async function topicNames(client: ClusterClient): Promise<string[]> {
  const { topics } = await client.metadata(null)
  return topics.filter(({ isInternal }) => !isInternal).map(({ name }) => name ?? '')
}

async function groupNames(client: ClusterClient): Promise<string[]> {
  return (await listGroups(client, () => {})).map(({ group }) => group)
}

async function queueNames(client: ClusterClient): Promise<string[]> {
  return (await listQueues(client)).map(({ name }) => name)
}

async function subjectNames(client: ClusterClient, cluster: ChosenCluster): Promise<string[]> {
  return (await openRegistry({ timeout: ASK_MS }, client, cluster)).subjects()
}

async function brokerNames(client: ClusterClient): Promise<string[]> {
  return (await listBrokers(client)).map(({ id }) => String(id))
}
