/** The page of commands, from the tree that commander builds for `--help`. */
import { Command } from 'commander'
import type { Argument, Option } from 'commander'
import { withCluster } from '../../../src/app/cli/command-kit.ts'
import { register } from '../../../src/app/cli/completion.ts'
import { exitCodes } from '../../../src/app/cli/failure.ts'
import { code, table } from '../markdown.ts'
import { checkDescribed, productSources } from '../sources.ts'

const EXIT_CODES: Readonly<Record<keyof typeof exitCodes, string>> = {
  success: 'Success.',
  failure: 'The command failed in whole or in part, or a check found a problem.',
  usage: 'The arguments, the options or the configuration are invalid.',
}

const VARIABLES: Readonly<Record<string, string>> = {
  HIGHWATER_BOOTSTRAP: 'The servers to ask, unless `--bootstrap` or `--context` is given.',
  KAFKA_BOOTSTRAP_SERVERS: 'The same, if `HIGHWATER_BOOTSTRAP` is not set.',
  HIGHWATER_CONTEXT:
    'The context to use in place of the current one, if no option and neither variable above names servers.',
  HIGHWATER_COMMAND_CONFIG: 'The file for `--command-config`, unless `--context` is given.',
  HIGHWATER_SCHEMA_REGISTRY: 'The URL for `--schema-registry`, unless `--context` is given.',
  HIGHWATER_SPANS: 'Which [spans](../guides/opentelemetry.md#turn-spans-off) the libraries report.',
  HIGHWATER_TEST_BOOTSTRAP: 'An existing Kafka that `test-cluster` uses instead of starting one.',
  XDG_CONFIG_HOME: 'The folder that holds `highwater/config.json`, the file of your contexts.',
  APPDATA: 'The same, if `XDG_CONFIG_HOME` is not set.',
  HOME: 'Without those two, that folder is `.config` in here.',
  USERPROFILE: 'Stands in for `HOME`.',
  PATH: 'Where `test-cluster` looks for its command.',
  PATHEXT: 'On Windows, the endings that it tries.',
  COMSPEC: 'On Windows, the shell with which it runs a `.cmd` or `.bat` file.',
  AWS_ACCESS_KEY_ID: "The key for a backup's S3 store, if `backup.s3.access.key.id` is not set.",
  AWS_SECRET_ACCESS_KEY: 'Its secret, if `backup.s3.secret.access.key` is not set.',
  AWS_SESSION_TOKEN: 'The token of a temporary key in `AWS_ACCESS_KEY_ID`.',
  AWS_PROFILE: 'The profile in `backup.s3.credentials.file`, in place of `default`.',
  AWS_REGION: "The bucket's region, if `backup.s3.region` is not set.",
  AWS_DEFAULT_REGION: 'Stands in for `AWS_REGION`.',
  AWS_ENDPOINT_URL_S3: "The store's address, if `backup.s3.endpoint` is not set.",
  AWS_ENDPOINT_URL: 'Stands in for `AWS_ENDPOINT_URL_S3`.',
  NO_COLOR: 'Turns colours off.',
  NODE_OPTIONS: "Node's own flags. The modules that it preloads do not run in a node's threads.",
  NOTIFY_SOCKET:
    'Set by [systemd](../operations/deploy.md#systemd). `start` then runs `systemd-notify` when the node has started.',
  HIGHWATER_REFUSED_FILE:
    'A file that `start` creates if other nodes refuse this one. [The systemd unit](../operations/deploy.md#systemd) sets it, and then stops restarting the node.',
  UV_THREADPOOL_SIZE:
    "The threads for a node's disk calls. `start` sets it to 16 unless you set it.",
}

const CLUSTER_OPTIONS = withCluster(new Command()).options

/** The variables that the code reads by name. Those of a node's configuration have their own page. */
function variablesInCode(): string[] {
  return productSources()
    .filter(({ path }) => !path.startsWith('src/app/node/config/'))
    .flatMap(({ text }) => [...text.matchAll(/\benv(?:ironment)?(?:\[|, )'([A-Z\d_]+)'/g)])
    .map(([, name = '']) => name)
}

/** Help texts are plain text, in which Markdown must not find tags or emphasis. */
function plain(text: string): string {
  return text.replaceAll(/[\\<*~$[`]|(?<![a-z\d])_|_(?![a-z\d])/gi, '\\$&')
}

function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`
}

function linkTo(command: Command): string {
  return `[${code(command.name())}](#${pathOf(command).replaceAll(' ', '-')})`
}

/** Without `complete`, which only the script of `completion` calls. */
function subcommandsOf(command: Command): Command[] {
  return command.commands.filter((each) => pathOf(each) !== 'highwater complete')
}

function listOf(commands: readonly Command[]): string {
  return table(
    ['command', 'does'],
    commands.map((each) => [linkTo(each), plain(each.description())]),
  )
}

function row(name: string, item: Argument | Option): string[] {
  const notes = [
    plain(item.description),
    item.argChoices && `one of ${item.argChoices.map(code).join(', ')}`,
    'mandatory' in item && item.mandatory && '**required**',
    'envVar' in item && item.envVar !== undefined && `else ${code(item.envVar)}`,
  ]
  const value: unknown = item.defaultValue
  const shown =
    item.defaultValueDescription ??
    (typeof value === 'string' || typeof value === 'number' ? String(value) : '')
  return [code(name), notes.filter(Boolean).join('; '), shown && code(shown)]
}

function optionsTable(args: readonly Argument[], options: readonly Option[]): string {
  const rows = [
    ...args.map((argument) => row(argument.name(), argument)),
    ...options.map((option) => row(option.flags, option)),
  ]
  return rows.length === 0 ? '' : table(['argument or option', 'meaning', 'default'], rows)
}

function isClusterOption({ flags, description }: Option): boolean {
  return CLUSTER_OPTIONS.some((each) => each.flags === flags && each.description === description)
}

/** The notes and examples that `--help` prints around the options. */
function addedHelpOf(command: Command): string {
  let text = ''
  command.configureHelp({ formatHelp: () => '' })
  command.configureOutput({ writeOut: (part) => (text += part) })
  command.outputHelp()
  return text.replaceAll(/\n{3,}/g, '\n\n').trim()
}

function renderCommand(command: Command, depth: number): string {
  const subcommands = subcommandsOf(command)
  const asksCluster = command.options.filter(isClusterOption).length === CLUSTER_OPTIONS.length
  const options = command.options.filter((option) => !(asksCluster && isClusterOption(option)))
  const aliases = command.aliases().map((alias) => ` Also called ${code(alias)}.`)
  const help = addedHelpOf(command)
  return [
    `${'#'.repeat(depth)} ${pathOf(command)}`,
    `${plain(command.description()).replace(/\.?$/, '.')}${aliases.join('')}`,
    subcommands.length > 0 ? listOf(subcommands) : code(`${pathOf(command)} ${command.usage()}`),
    optionsTable(command.registeredArguments, options),
    asksCluster &&
      'It also takes the [options that choose a cluster](#options-that-choose-a-cluster).',
    help && `\`\`\`text\n${help}\n\`\`\``,
    ...subcommands.map((each) => renderCommand(each, depth + 1)),
  ]
    .filter(Boolean)
    .join('\n\n')
}

export async function render(): Promise<string> {
  const program = new Command('highwater').enablePositionalOptions()
  // Completion needs every command, so it registers them all.
  await register(program, [])
  const commands = subcommandsOf(program)
  checkDescribed(variablesInCode(), Object.keys(VARIABLES), 'tools/reference/pages/commands.ts')
  const variables = Object.entries(VARIABLES).map(([name, meaning]) => [code(name), meaning])
  const codes = Object.entries(exitCodes).map(([name, value]) => [
    String(value),
    EXIT_CODES[name as keyof typeof exitCodes],
  ])
  return `
# Commands

Every command of \`highwater\`. The [guide](../guides/command-line.md) shows them at work. \`-h\` or \`--help\` after a command prints its part of this page, and \`highwater --version\` the version.

${listOf(commands)}

## Options that choose a cluster

${optionsTable([], CLUSTER_OPTIONS)}

## Environment variables

${table(['variable', 'meaning'], variables)}

\`start\` and \`format\` also read \`CLUSTER_ID\`, and any setting from a variable that begins with \`HIGHWATER_\` or \`KAFKA_\`: see [configuration](../operations/configuration.md). \`test-cluster\` gives its command the cluster's address in \`KAFKA_BOOTSTRAP\`, \`KAFKA_BOOTSTRAP_SERVERS\` and \`HIGHWATER_BOOTSTRAP\`.

## Exit codes

${table(['code', 'meaning'], [...codes, ['130', 'A second signal ended the command while it was stopping.']])}

\`test-cluster\` exits with the code of its command. As in a shell, that is 126 if the command cannot run, 127 if it does not exist, and 128 plus the number of a signal that ended it.

A failure is explained on stderr. With \`--format json\`, a command that asks a cluster also prints \`{"error":{"code":"…","message":"…"}}\` on stdout.

${commands.map((command) => renderCommand(command, 2)).join('\n\n')}
`
}
