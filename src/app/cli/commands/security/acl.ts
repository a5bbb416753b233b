/** `highwater acl`: lists, creates and deletes ACLs. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { sortedByText } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { formatAcl } from '#kafka/security/acls'
import type { Acl } from '#kafka/security/acls'
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  appliesToPrincipal,
  appliesToResource,
  callerOf,
  checkCanMatch,
  createAcls,
  deleteAcls,
  listAcls,
  planAclCreation,
  planAclDeletion,
  principalOf,
  wordsOf,
} from '#client/security'
import type { AclResult, AclWords } from '#client/security'
import { collect } from '../../collect.ts'
import { examples, note, printJson, printTable, runCommand, withCommon } from '../../command-kit.ts'
import { withConfirmation } from '../../confirm.ts'
import { printOutcomes } from '../../outcomes.ts'
import type { Outcome } from '../../outcomes.ts'
import { aclsOfFlags, resourcesOf } from '../../security/acl-flags.ts'
import type { AclFlags } from '../../security/acl-flags.ts'
import { confirmedIfRisky, confirmedPlan, withWarnings } from '../../security/confirm-plan.ts'
import type { PlanOptions } from '../../security/confirm-plan.ts'
import { logPresets, queuePresets } from '../../security/presets.ts'
import type { Presets } from '../../security/presets.ts'

interface AclOptions extends PlanOptions, AclFlags {
  readonly principal?: string
  readonly ifExists?: true
}

export function register(program: Command): void {
  const acl = program.command('acl').description('List, create and delete ACLs')
  withCommon(withResources(acl.command('list').alias('ls')))
    .description('List all ACLs, or those that apply to a principal or a resource')
    .option('--principal <principal>', 'also shows the ACLs of User:*')
    .addHelpText(
      'after',
      examples('highwater acl list', 'highwater acl list --topic orders --principal User:app'),
    )
    .action((options: AclOptions) => runCommand(options, (client) => list(client, options)))
  withCommon(withWarnings(withAclFlags(acl.command('create').alias('add'))))
    .description('Allow or deny operations; every flag with a value may be repeated')
    .addHelpText(
      'after',
      examples(
        'highwater acl create --allow User:shop --producer --topic orders',
        'highwater acl create --allow User:billing --consumer --topic orders --group billing',
        'highwater acl create --allow User:shop --queue mails --role add,work',
        'highwater acl create --allow User:shop --log orders --role write',
        'highwater acl create --deny User:intern --operation delete,alter --topic prod. --prefixed',
      ),
    )
    .action((options: AclOptions) => runCommand(options, (client) => create(client, options)))
  const deleting = withAclFlags(acl.command('delete').alias('rm'))
  const aclFlags = deleting.options.map((option) => option.attributeName())
  withCommon(withConfirmation(deleting))
    .description('Delete the ACLs that the same flags create, or all ACLs of a principal')
    .addOption(
      new Option('--principal <principal>', 'all its ACLs, also those that deny').conflicts(
        aclFlags,
      ),
    )
    .option('--if-exists', 'it is no failure if no ACL matches')
    .addHelpText(
      'after',
      examples(
        'highwater acl delete --allow User:shop --producer --topic orders',
        'highwater acl delete --principal User:intern',
      ),
    )
    .action((options: AclOptions) => runCommand(options, (client) => remove(client, options)))
}

function withResources(command: Command): Command {
  return command
    .option('--topic <name>', 'a topic', collect)
    .option('--group <name>', 'a consumer group', collect)
    .option('--transactional-id <id>', 'a transactional id', collect)
    .option('--cluster', 'the cluster itself')
}

function withAclFlags(command: Command): Command {
  return withResources(command)
    .option('--prefixed', "the names are prefixes; without this flag, the name '*' means all")
    .option('--allow <principal>', "such as User:app; 'User:*' is everybody", collect)
    .option('--deny <principal>', 'a denial wins over every --allow', collect)
    .option(
      '--host <ip>',
      "the client's IP address, or a range such as 10.0.0.0/8 (default: *)",
      collect,
    )
    .option(
      '--operation <name,...>',
      'read, write, create, delete, alter, describe, describe-configs, alter-configs, all, ...',
      collect,
    )
    .option('--producer', 'write, describe and create the topics; use the transactional ids')
    .option('--consumer', 'read and describe the topics; read the groups')
    .addOption(roleOption('--queue <name>', 'the topics and groups of a job queue, with --role'))
    .addOption(roleOption('--log <name>', 'the topics of a replicated log, with --role'))
    .addOption(
      roleOption(
        '--role <name,...>',
        `on a queue: ${roleNames(queuePresets)}; on a log: ${roleNames(logPresets)}`,
      ),
    )
}

/** A role names its own resources and operations. To deny one would deny a part of all others. */
function roleOption(flags: string, description: string): Option {
  const resources = ['topic', 'group', 'transactionalId', 'cluster', 'prefixed']
  return new Option(flags, description)
    .argParser(collect)
    .conflicts([...resources, 'operation', 'producer', 'consumer', 'deny'])
}

function roleNames(presetsOf: (name: string) => Presets): string {
  return Object.keys(presetsOf('any').roles).join(', ')
}

const COLUMNS = [
  'principal',
  'permission',
  'operation',
  'type',
  'resource',
  'pattern',
  'host',
] as const

async function list(client: ClusterClient, options: AclOptions): Promise<void> {
  const resources = resourcesOf(options)
  const principal = options.principal === undefined ? null : principalOf(options.principal)
  const isAsked = (acl: Acl): boolean => resources.some((it) => appliesToResource(acl, it))
  const found = (await listAcls(client))
    .filter((acl) => principal === null || appliesToPrincipal(acl, principal))
    .filter((acl) => resources.length === 0 || isAsked(acl))
  const acls = sortedByText(found.map(wordsOf), (it) => Object.values(it).join())
  if (options.format === 'json') return printJson({ acls })
  await printTable(
    COLUMNS.map((title) => ({ title, cell: (row: AclWords) => row[title] })),
    acls,
  )
}

async function create(client: ClusterClient, options: AclOptions): Promise<void> {
  const acls = aclsOfFlags(options)
  checkCanMatch(acls)
  const plan = () => planAclCreation(client, acls, callerOf(client))
  if (!(await confirmedIfRisky(client, options, 'Create these ACLs?', plan))) return
  const results = await createAcls(client, acls)
  printOutcomes(
    options.format,
    'acls',
    results.map((it) => outcomeOf(it, 'create', 'Created')),
  )
}

async function remove(client: ClusterClient, options: AclOptions): Promise<void> {
  const { principal, ifExists, format } = options
  const named = principal === undefined ? aclsOfFlags(options) : []
  const wanted = principal === undefined ? named : [{ principal: principalOf(principal) }]
  // A user who revokes a permission must learn if the permission is still in effect.
  const checkFound = (count: number): void => {
    if (count > 0 || ifExists) return
    const detail = "none matches exactly; compare --host and --prefixed with 'highwater acl list'"
    throw new KafkaError(errorCodes.RESOURCE_NOT_FOUND, 'delete ACLs', detail)
  }
  if (options.role !== undefined)
    note("Roles share ACLs. Afterwards, give the roles that shall stay again with 'acl create'")
  const isConfirmed = await confirmedPlan(client, options, 'Delete these ACLs?', async () => {
    const plan = await planAclDeletion(client, wanted, callerOf(client))
    checkFound(plan.lines.length)
    return plan
  })
  if (!isConfirmed) return
  const results = await deleteAcls(client, wanted)
  checkFound(results.length)
  const found = new Set(results.map(formatAcl))
  for (const name of named.map(formatAcl)) {
    if (!found.has(name) && !ifExists) note(`Skipped ${name}: there is no such ACL`)
  }
  printOutcomes(
    format,
    'acls',
    results.map((it) => outcomeOf(it, 'delete', 'Deleted')),
  )
}

function outcomeOf(result: AclResult, verb: string, done: string): Outcome {
  const name = formatAcl(result)
  return {
    ...result,
    name,
    action: `${verb} ${name}`,
    done: `${done} ${name}`,
    details: { ...wordsOf(result) },
  }
}
