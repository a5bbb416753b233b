/** `highwater user`: lists, creates, changes and deletes SCRAM users. */

import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import { errorCodes } from '#kafka/protocol'
import type { Acl } from '#kafka/security/acls'
import {
  allowsIterations,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  scramMechanism,
} from '#kafka/security/sasl'
import type { ScramMechanism } from '#kafka/security/sasl'
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  aclTexts,
  callerOf,
  createAllAcls,
  credentialsOf,
  deleteCredential,
  listUsers,
  newCredentials,
  NO_USER,
  planPasswordChange,
  planUserCreation,
  planUserDeletion,
  renewedCredentials,
  serviceAcls,
  storePassword,
  wordsOf,
} from '#client/security'
import type { Credential, CredentialChoice } from '#client/security'
import { collect } from '../../collect.ts'
import {
  examples,
  failPartly,
  note,
  printJson,
  printTable,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { withConfirmation } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { confirmedIfRisky, confirmedPlan, withWarnings } from '../../security/confirm-plan.ts'
import type { PlanOptions } from '../../security/confirm-plan.ts'
import { CLIENT_FORMATS, withClientFile } from '../../security/new-client-file.ts'
import type { ClientFileFlags } from '../../security/new-client-file.ts'
import { readPassword } from '../../security/password.ts'
import type { PasswordFlags } from '../../security/password.ts'

interface UserOptions extends PlanOptions, PasswordFlags, CredentialChoice, ClientFileFlags {
  readonly ifExists?: true
  readonly produce?: readonly string[]
  readonly consume?: readonly string[]
  readonly group?: readonly string[]
  readonly transactionalId?: readonly string[]
}

export function register(program: Command): void {
  const user = program.command('user').description('List, create, change and delete SCRAM users')
  const forOneUser = (verb: string, run: typeof create): Command =>
    withCommon(user.command(verb).argument('<name>', "without 'User:'"))
      .option('--mechanism <name>', 'only SCRAM-SHA-256 or SCRAM-SHA-512', mechanismArgument)
      .action((name: string, options: UserOptions) =>
        runCommand(options, (client) => {
          if (options.clientFormat !== undefined && options.clientConfig === undefined)
            throw new UsageError('Cannot use --client-format without --client-config FILE')
          return run(client, name, options)
        }),
      )
  withCommon(user.command('list').alias('ls').description('List the SCRAM users'))
    .addHelpText('after', examples('highwater user list'))
    .action((options: CommonOptions) => runCommand(options, (client) => list(client, options)))
  withPassword(forOneUser('create', create).alias('add'))
    .description(
      'Create a user, and give it permissions; asks for the password unless a flag supplies it',
    )
    .option('--produce <topic>', "allow it to write; repeatable; 'orders.*' is a prefix", collect)
    .option('--consume <topic>', 'allow it to read; likewise', collect)
    .option(
      '--group <name>',
      "allow it this group (default with --consume: the user's name)",
      collect,
    )
    .option('--transactional-id <id>', 'allow it transactions with this id', collect)
    .addHelpText(
      'after',
      examples(
        'highwater user create alice',
        'highwater user create billing --consume orders --produce invoices --client-config billing.properties',
        'highwater user create web --produce orders --client-config web.json --client-format kafkajs',
        'test -s shop.password || highwater user create shop --generate > shop.password',
      ),
    )
  withPassword(forOneUser('update', update))
    .description("Change a user's password; open connections stay")
    .addHelpText('after', examples('highwater user update shop --password-file shop.password'))
  withConfirmation(forOneUser('delete', remove))
    .alias('rm')
    .description('Delete a user; its ACLs, quotas and open connections stay')
    .option('--if-exists', 'a missing user is no failure')
    .addHelpText('after', examples('highwater user delete alice'))
}

function withPassword(command: Command): Command {
  return withWarnings(command)
    .option('--password-file <file>', 'read the password from a file')
    .addOption(new Option('--password-stdin', 'read it from stdin').conflicts('passwordFile'))
    .addOption(
      new Option('--generate', 'make a random one, and print it on stdout').conflicts([
        'passwordFile',
        'passwordStdin',
      ]),
    )
    .option(
      '--client-config <file>',
      "write the user's client settings to this new file; without another flag, with a random password",
    )
    .addOption(
      new Option(
        '--client-format <client>',
        'of that file, java unless given; kcat reads librdkafka',
      ).choices(CLIENT_FORMATS),
    )
    .option(
      '--iterations <count>',
      `of the hash (default: as before, or ${SCRAM_ITERATIONS_MIN})`,
      iterationsArgument,
    )
}

async function list(client: ClusterClient, { format }: CommonOptions): Promise<void> {
  const users = Array.from(await listUsers(client), ([name, credentials]) => ({
    name,
    credentials: credentials.map((it) => ({ ...it, mechanism: it.mechanism.name })),
  })).sort((a, b) => a.name.localeCompare(b.name))
  if (format === 'json') return printJson({ users })
  await printTable(
    [
      { title: 'name', cell: ({ name }) => name },
      { title: 'mechanism', cell: ({ mechanism }) => mechanism },
      { title: 'iterations', align: 'right', cell: ({ iterations }) => iterations },
    ],
    users.flatMap(({ name, credentials }) => credentials.map((it) => ({ name, ...it }))),
  )
}

async function create(client: ClusterClient, name: string, options: UserOptions): Promise<void> {
  const { produce = [], consume = [], group: groups = [], transactionalId = [] } = options
  const acls = serviceAcls(name, { produce, consume, groups, transactionalIds: transactionalId })
  const credentials = await newCredentials(client, name, options)
  const plan = () => planUserCreation(client, name, acls, callerOf(client))
  if (!(await confirmedIfRisky(client, options, 'Create the user?', plan))) return
  await store(client, { name, credentials, acls }, options, 'Created')
}

async function update(client: ClusterClient, name: string, options: UserOptions): Promise<void> {
  const known = await credentialsOf(client, name, 'update')
  const credentials = renewedCredentials(known, options)
  const plan = () => planPasswordChange(client, name, callerOf(client))
  if (!(await confirmedIfRisky(client, options, 'Change the password?', plan))) return
  await store(client, { name, credentials, acls: [] }, options, 'Updated')
  for (const { mechanism } of known) {
    if (!credentials.some((it) => it.mechanism === mechanism))
      note(`The old password still works with ${mechanism.name}`)
  }
}

async function store(
  client: ClusterClient,
  { name, credentials, acls }: { name: string; credentials: Credential[]; acls: Acl[] },
  options: UserOptions,
  done: string,
): Promise<void> {
  const { generate, format, clientConfig } = options
  const isOnlyInFile = clientConfig !== undefined && !options.passwordFile && !options.passwordStdin
  const password = await readPassword(
    isOnlyInFile ? { generate: true } : options,
    client.io.entropy,
  )
  const login = {
    name,
    password,
    acls,
    mechanisms: credentials.map(({ mechanism }) => mechanism.name),
  }
  const { mechanisms, problem } = await withClientFile(client, options, login, async () => {
    await createAllAcls(client, acls)
    return storePassword(client, login, credentials)
  })
  if (problem !== null) {
    note(oneLine(problem))
    failPartly()
  }
  if (format === 'json') {
    const permissions = acls.length > 0 && { acls: acls.map(wordsOf) }
    return printJson({
      name,
      mechanisms,
      ...(generate && { password }),
      ...permissions,
      clientConfig,
    })
  }
  const summary = `${done} user '${name}' (${mechanisms.join(', ')})`
  const details = aclTexts(acls).map((it) => `Added: ${oneLine(it)}`)
  if (clientConfig !== undefined)
    details.push(`Wrote its client settings, with the password, to ${clientConfig}`)
  if (!generate) return printText([summary, ...details].join('\n'))
  for (const line of [`${summary}. Keep the password: it cannot be shown again`, ...details])
    note(line)
  printText(password)
}

async function remove(client: ClusterClient, name: string, options: UserOptions): Promise<void> {
  const credentials = ((await listUsers(client)).get(name) ?? []).filter(
    ({ mechanism }) => options.mechanism === undefined || mechanism === options.mechanism,
  )
  const deleted = credentials.length > 0
  const missing = options.mechanism ? `it has no ${options.mechanism.name} password` : NO_USER
  if (!deleted && !options.ifExists)
    throw new KafkaError(errorCodes.RESOURCE_NOT_FOUND, `delete user '${name}'`, missing)
  const plan = async () =>
    deleted
      ? planUserDeletion(client, name, credentials, callerOf(client))
      : { lines: [], warnings: [] }
  if (!(await confirmedPlan(client, options, 'Delete the user?', plan))) return
  const found = credentials.map(({ mechanism }) => mechanism)
  for (const mechanism of found) await deleteCredential(client, name, mechanism)
  const mechanisms = found.map((mechanism) => mechanism.name)
  if (options.format === 'json') return printJson({ name, mechanisms, deleted })
  printText(
    deleted
      ? `Deleted user '${name}' (${mechanisms.join(', ')})`
      : `Skipped user '${name}': ${missing}`,
  )
}

function mechanismArgument(text: string): ScramMechanism {
  const mechanism = scramMechanism(text.toUpperCase())
  if (mechanism !== undefined) return mechanism
  throw new InvalidArgumentError('It must be SCRAM-SHA-256 or SCRAM-SHA-512.')
}

function iterationsArgument(text: string): number {
  if (allowsIterations(Number(text))) return Number(text)
  throw new InvalidArgumentError(
    `It must be from ${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX}.`,
  )
}
