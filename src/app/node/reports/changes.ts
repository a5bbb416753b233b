/**
 * Describes, for the audit log, what a request to the controller has changed. Pure.
 *
 * It reads the request and the response, and no metadata records, because the records do not say who
 * asked, and the controller may be Apache Kafka's.
 */
import { partitionName, someOf } from '#foundation/base'
import { configResourceTypes, mayBeSecret, quotaEntityKey } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { formatAcl } from '#kafka/security/acls'
import { controllerRequests, definitionOf, replaceConfigs } from '#broker/controller'
import type { ControllerRequest } from '#broker/controller'

export type ChangeKind = 'topic' | 'config' | 'acl' | 'user' | 'quota'

export interface Change {
  readonly kind: ChangeKind
  readonly action: 'create' | 'alter' | 'delete'
  readonly resourceType: 'topic' | 'group' | 'broker' | 'acl' | 'user' | 'quota'
  /** Null if the name is not known. */
  readonly resource: string | null
  /** Goes on from the subject of a sentence: `deleted topic "orders"`. */
  readonly text: string
  /** The controller's answer for this part of the request. */
  readonly errorCode: number | undefined
}

/** A client chooses these texts, and the node keeps them in memory. A topic's name always fits. */
export const TEXT_LENGTH_MAX = 255
const SETTINGS_NAMED_MAX = 50

export function shortened(text: string): string {
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}…` : text
}

/** In quotes, so that a client's text cannot pass for a part of the sentence. */
export function quoted(text: string): string {
  return JSON.stringify(shortened(text))
}

type Describe<Request, Response> = (
  request: Request,
  response: Response,
  before: MetadataImage,
) => readonly Change[]

function describing<Request, Response>(
  { key }: ControllerRequest<Request, Response>,
  describe: NoInfer<Describe<Request, Response>>,
): [number, Describe<never, never>] {
  return [key, describe]
}

const DESCRIBERS = new Map([
  describing(controllerRequests.createTopics, (_, { topics }) =>
    topics.map(({ name, errorCode, numPartitions = -1, replicationFactor }) => {
      // Responses before version 5 lack the size.
      const size =
        numPartitions < 0
          ? ''
          : ` with ${numPartitions} partition(s) and ${replicationFactor} replica(s)`
      return ofTopic('create', name, `created topic ${quoted(name)}${size}`, errorCode)
    }),
  ),
  describing(controllerRequests.deleteTopics, (_, { responses }, before) =>
    responses.map(({ name: given, topicId = '', errorCode }) => {
      const name = given ?? before.topics.byId(topicId)?.name ?? null
      const topic = name === null ? `the topic with the id ${topicId}` : `topic ${quoted(name)}`
      return ofTopic('delete', name, `deleted ${topic}`, errorCode)
    }),
  ),
  describing(controllerRequests.createPartitions, ({ topics }, { results }) =>
    answered(topics, results, ({ name }) => name).map(([{ name, count }, errorCode]) =>
      ofTopic('alter', name, `grew topic ${quoted(name)} to ${count} partitions`, errorCode),
    ),
  ),
  describing(controllerRequests.alterPartitionReassignments, ({ topics }, { responses }) =>
    answered(partitionsOf(topics), partitionsOf(responses), ({ key }) => key).map(
      ([{ key, topic, replicas }, errorCode]) => {
        const text =
          replicas === null
            ? `cancelled the reassignment of partition ${quoted(key)}`
            : `reassigned partition ${quoted(key)} to broker(s) ${someOf(replicas)}`
        return ofTopic('alter', topic, text, errorCode)
      },
    ),
  ),
  describing(controllerRequests.alterConfigs, ({ resources }, { responses }, before) =>
    answered(resources, responses, configKeyOf).map(([resource, errorCode]) => {
      const change = ofSettings('replaced', resource, errorCode)
      const dropped = droppedSettings(resource, before).join(', ')
      return dropped === ''
        ? change
        : { ...change, text: `${change.text}. That dropped ${dropped}` }
    }),
  ),
  describing(controllerRequests.incrementalAlterConfigs, ({ resources }, { responses }) =>
    answered(resources, responses, configKeyOf)
      .filter(([{ configs }]) => configs.length > 0)
      .map(([resource, errorCode]) => ofSettings('changed', resource, errorCode)),
  ),
  describing(controllerRequests.createAcls, ({ creations }, { results }) =>
    creations.map((acl, index) =>
      ofAcl('create', { ...acl, patternType: acl.resourcePatternType }, results[index]?.errorCode),
    ),
  ),
  describing(controllerRequests.deleteAcls, (_, { filterResults }) =>
    filterResults.flatMap(({ errorCode, matchingAcls }): Change[] => {
      if (errorCode === errorCodes.NONE) {
        return matchingAcls.map((acl) =>
          ofAcl('delete', { ...acl, patternType: acl.patternType ?? 0 }, acl.errorCode),
        )
      }
      const text = 'deleted the ACLs that match a filter'
      return [
        { kind: 'acl', action: 'delete', resourceType: 'acl', resource: null, text, errorCode },
      ]
    }),
  ),
  describing(controllerRequests.alterUserScramCredentials, (request, { results }) => {
    const codes = new Map(results.map(({ user, errorCode }) => [user, errorCode]))
    return [
      ...request.deletions.map((it) => ofUser('delete', it, codes.get(it.name))),
      ...request.upsertions.map((it) => ofUser('alter', it, codes.get(it.name))),
    ]
  }),
  describing(controllerRequests.alterClientQuotas, (request, { entries }) =>
    answered(request.entries, entries, ({ entity }) => quotaEntityKey(entity))
      .filter(([{ ops }]) => ops.length > 0)
      .map(([{ entity, ops }, errorCode]): Change => {
        const resource = entity
          .map(({ entityType: type, entityName: name }) =>
            name === null ? `the default ${word(type)}` : `${word(type)} ${quoted(name)}`,
          )
          .join(' and ')
        const edits = ops.map(({ key, value, remove }) =>
          remove ? `delete ${word(key)}` : `${word(key)}=${value}`,
        )
        const text = `changed the quotas of ${shortened(resource)}: ${someOf(edits)}`
        return { kind: 'quota', action: 'alter', resourceType: 'quota', resource, text, errorCode }
      }),
  ),
])

/**
 * Every part of the request, also those that were refused. Empty for a request that only validates.
 *
 * @param before the node's metadata when the request came
 */
export function changesOf<Request, Response>(
  { key }: ControllerRequest<Request, Response>,
  request: Request,
  response: Response,
  before: MetadataImage,
): readonly Change[] {
  if ((request as { readonly validateOnly?: boolean }).validateOnly === true) return []
  return DESCRIBERS.get(key)?.(request as never, response as never, before) ?? []
}

/** Pairs each part of a request with its error code. A controller answers in any order. */
function answered<Part, Result extends { readonly errorCode: number }>(
  parts: readonly Part[],
  results: readonly Result[],
  keyOf: (item: Part | Result) => string,
): Array<readonly [Part, number | undefined]> {
  const codes = new Map(results.map((result) => [keyOf(result), result.errorCode]))
  return parts.map((part) => [part, codes.get(keyOf(part))])
}

function partitionsOf<Partition extends { readonly partitionIndex: number }>(
  topics: ReadonlyArray<{ readonly name: string; readonly partitions: readonly Partition[] }>,
): Array<Partition & { readonly topic: string; readonly key: string }> {
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map((it) => ({ ...it, topic, key: partitionName(topic, it.partitionIndex) })),
  )
}

function ofTopic(
  action: Change['action'],
  resource: string | null,
  text: string,
  errorCode: number | undefined,
): Change {
  return { kind: 'topic', action, resourceType: 'topic', resource, text, errorCode }
}

interface ConfigResource {
  readonly resourceType: number
  readonly resourceName: string
}

interface Edit {
  readonly name: string
  readonly value: string | null
  readonly configOperation?: number
}

function configKeyOf({ resourceType, resourceName }: ConfigResource): string {
  return `${resourceType}:${resourceName}`
}

function ofSettings(
  verb: 'changed' | 'replaced',
  target: ConfigResource & { readonly configs: readonly Edit[] },
  errorCode: number | undefined,
): Change {
  const { resourceType: type, resourceName: resource, configs } = target
  const { TOPIC, GROUP, BROKER } = configResourceTypes
  const resourceType = type === TOPIC ? 'topic' : type === GROUP ? 'group' : 'broker'
  const named = type === TOPIC || type === GROUP || type === BROKER ? resourceType : 'resource'
  const owner = type === BROKER && resource === '' ? 'all brokers' : `${named} ${quoted(resource)}`
  const edits = configs.slice(0, SETTINGS_NAMED_MAX).map((edit) => editText(type, edit))
  if (configs.length > edits.length) edits.push(`and ${configs.length - edits.length} more`)
  const text = `${verb} the settings of ${owner}: ${edits.join(', ') || 'none is left'}`
  return { kind: 'config', action: 'alter', resourceType, resource, text, errorCode }
}

/** The settings that AlterConfigs removes because the request does not name them, with their values. */
function droppedSettings(
  { resourceType, resourceName, configs }: ConfigResource & { readonly configs: readonly Edit[] },
  before: MetadataImage,
): string[] {
  const current = before.configs.of(resourceType, resourceName)
  const changes = replaceConfigs(resourceType, current, [...configs])
  if ('code' in changes) return []
  return [...current]
    .filter(([name]) => changes.get(name) === null)
    .map(([name, value]) => editText(resourceType, { name, value }))
}

/** By the operation's code in IncrementalAlterConfigs: set, delete, append, subtract. */
const OPERATORS = ['=', null, '+=', '-=']

function editText(resourceType: number, { name, value, configOperation = 0 }: Edit): string {
  const operator = OPERATORS[configOperation] ?? null
  if (operator === null || value === null) return `delete ${word(name)}`
  const { TOPIC, GROUP } = configResourceTypes
  const isSecret =
    resourceType === TOPIC || resourceType === GROUP
      ? definitionOf(resourceType, name) === undefined
      : mayBeSecret(name)
  return `${word(name)}${operator}${isSecret ? '[hidden]' : word(value)}`
}

function ofAcl(
  action: 'create' | 'delete',
  acl: Parameters<typeof formatAcl>[0],
  errorCode: number | undefined,
): Change {
  const resource = formatAcl({
    ...acl,
    principal: word(acl.principal),
    host: word(acl.host),
    resourceName: word(acl.resourceName),
  })
  const text = `${action}d the ACL ${resource}`
  return { kind: 'acl', action, resourceType: 'acl', resource, text, errorCode }
}

const MECHANISMS = ['SCRAM', 'SCRAM-SHA-256', 'SCRAM-SHA-512']

function ofUser(
  action: 'alter' | 'delete',
  { name, mechanism }: { readonly name: string; readonly mechanism: number },
  errorCode: number | undefined,
): Change {
  const password = `${MECHANISMS[mechanism] ?? 'SCRAM'} password of user ${quoted(name)}`
  const text = `${action === 'alter' ? 'set' : 'deleted'} the ${password}`
  return { kind: 'user', action, resourceType: 'user', resource: name, text, errorCode }
}

/** Without quotes where it needs none. */
function word(text: string): string {
  return /^[\w.:*/@-]+$/.test(text) ? shortened(text) : quoted(text)
}
