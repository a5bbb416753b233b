/**
 * Refuses a change to a topic or a group if the change would break the replicated log or job queue
 * that owns the topic or group.
 */
import { ownerText, possibleTopicsOf } from '#foundation/base'
import type { TopicRole } from '#foundation/base'
import type { ClusterClient } from '../cluster-client.ts'
import type { ConfigChange } from './configs.ts'
import { isOutboxGroup } from './outbox-group.ts'
import { ownerOfGroup, ownerOfTopic } from './owners.ts'
import type { Owner } from './owners.ts'

interface Configure {
  readonly action: 'configure'
  readonly changes: readonly ConfigChange[]
}

type TopicChange = { readonly topic: string } & (
  | { readonly action: 'add partitions to' | 'delete' | 'move' | 'produce to' }
  | {
      readonly action: 'trim'
      /** Why a log's snapshots do not allow it. Null if they do, and undefined if they were not read. */
      readonly refusal?: string | null | undefined
    }
  | Configure
)

type GroupChange = { readonly group: string } & (
  | { readonly action: 'delete' | 'join' }
  | {
      readonly action: 'change the offsets of'
      readonly places: ReadonlyArray<{ readonly topic: string }>
    }
  | Configure
)

/** Its `action` follows "Cannot" in a refusal. */
export type PlannedChange = TopicChange | GroupChange

/** The user may force the change. */
export class OwnedError extends Error {
  override readonly name = 'OwnedError'
  readonly code = 'OWNED'
}

/** A number is the lowest value allowed. */
type Needs<Value> = ReadonlyArray<readonly [key: string, wanted: Value, danger: string]>

const NO_RETENTION: Needs<string> = [
  ['cleanup.policy', 'delete', 'compaction can remove records'],
  ['retention.ms', '-1', 'retention can delete records'],
  ['retention.bytes', '-1', 'retention can delete records'],
]

const FLUSH = ['flush.before.ack', 'true', 'a power cut can lose confirmed records'] as const

/** Without these a replicated log does not open. Apache Kafka lacks the last. */
export const LOG_SETTINGS: Needs<string> = [
  ...NO_RETENTION,
  ['unclean.leader.election.enable', 'false', 'a replica that lacks records can become the leader'],
  FLUSH,
]

const RECORDS_NEED: Needs<string> = [
  ...LOG_SETTINGS,
  ['message.timestamp.type', 'CreateTime', "records lose their writer's timestamps"],
]
const META_NEEDS: Needs<string | number> = [
  ...LOG_SETTINGS,
  ['max.message.bytes', 1024 * 1024, 'snapshots cannot be stored'],
]

const NEEDS: Readonly<Record<TopicRole | 'workers', Needs<string | number>>> = {
  records: RECORDS_NEED,
  meta: META_NEEDS,
  state: RECORDS_NEED,
  'state-meta': META_NEEDS,
  jobs: NO_RETENTION,
  delayed: [
    ...NO_RETENTION,
    ['message.timestamp.type', 'LogAppendTime', 'jobs can run at the wrong time'],
  ],
  dead: [
    ...NO_RETENTION,
    ['errors.deadletterqueue.group.enable', 'true', 'brokers cannot write dead letters'],
  ],
  history: [],
  workers: [
    ['share.auto.offset.reset', 'earliest', 'workers can skip jobs'],
    ['share.isolation.level', 'read_committed', 'the jobs of aborted transactions run'],
    ['share.renew.acknowledge.enable', 'true', 'long jobs run twice'],
    ['share.delivery.count.limit', 5, 'brokers can give up on jobs'],
  ],
}
const GUARDED_KEYS = new Set(Object.values(NEEDS).flatMap((needs) => needs.map(([key]) => key)))

/**
 * Throws OwnedError for the first change that would break an owner, and the client's errors.
 *
 * @param changes all that one command makes, because an owner's topics may be deleted together
 */
export async function checkOwners(
  client: ClusterClient,
  changes: readonly PlannedChange[],
): Promise<void> {
  const deleted = new Set(
    changes.flatMap((it) => ('topic' in it && it.action === 'delete' ? it.topic : [])),
  )
  for (const change of changes) {
    if (change.action === 'configure' && !change.changes.some((it) => GUARDED_KEYS.has(it.name)))
      continue
    const isTopic = 'topic' in change
    if (!isTopic && isOutboxGroup(change)) await checkOutboxGroup(client, change)
    const owner = await (isTopic
      ? ownerOfTopic(client, change.topic)
      : ownerOfGroup(client, change.group))
    if (owner === null) continue
    // Many producers may only write, and their topic may just look like a log's.
    if (!owner.isProven && change.action === 'produce to') continue
    const harm = isTopic ? harmToTopic(owner, change, deleted) : harmToGroup(owner, change)
    if (harm === null) continue
    const what = isTopic ? `topic '${change.topic}'` : `group '${change.group}'`
    const belongs = owner.isProven ? 'belongs' : 'seems to belong'
    const doubt = owner.isProven
      ? ''
      : '. To be sure of the owner, you need DESCRIBE_CONFIGS on its topics'
    throw new OwnedError(
      `Cannot ${change.action} ${what}: it ${belongs} to ${ownerText(owner)}, ${harm}${doubt}`,
    )
  }
}

/** The group outlives its store, and is then free to delete. */
async function checkOutboxGroup(client: ClusterClient, change: GroupChange): Promise<void> {
  if (change.action === 'configure') return
  const [store = '', , outbox] = change.group.split(':')
  if ((await ownerOfTopic(client, store))?.kind !== 'log') return
  throw new OwnedError(
    `Cannot ${change.action} group '${change.group}': it records what the outbox '${outbox}' of store '${store}' has published, so messages could be published twice. To see what waits, run 'highwater store list ${store}'`,
  )
}

/** The harm, and what to do instead. Null if the owner goes on working. */
function harmToTopic(
  owner: Owner,
  change: TopicChange,
  deleted: ReadonlySet<string>,
): string | null {
  const { kind, name, topics } = owner
  const role = possibleTopicsOf(owner).find(({ topic }) => topic === change.topic)?.role
  if (role === undefined) return null
  const state = topics.filter((it) => it.role.startsWith('state'))
  const isState = role.startsWith('state')
  const isOfLog = kind === 'log' || isState
  switch (change.action) {
    case 'configure': {
      // Brokers flush the jobs of a queue with shared state, unless the topic's own setting forbids it.
      const setsFlush = change.changes.some((it) => it.name === FLUSH[0] && it.value !== null)
      const needsFlush = setsFlush && state.length > 0 && role !== 'history'
      return harmOfSettings(needsFlush ? [...NEEDS[role], FLUSH] : NEEDS[role], change)
    }
    case 'add partitions to':
      if (!isOfLog) return null
      return `which would not use them. ${isState ? `To spread the jobs, run 'highwater topic add-partitions ${name}'` : 'To spread the load, open several logs'}`
    case 'produce to':
      if (kind === 'log')
        return "and a foreign record can stop its state machines for good. Write with the log's commit()"
      if (!isState && role !== 'history') return null
      return `which reads only its own records there. To add a job, run 'highwater produce ${name}'`
    case 'move':
      return isState ? 'whose clients would lose their shared state' : null
    case 'trim':
      if (change.refusal === null) return null
      if (change.refusal !== undefined && kind === 'log')
        return `which may never open again without those records: ${change.refusal}. 'highwater log trim ${name}' goes as far as is safe`
      if (isOfLog)
        return `which may never open again without those records. It trims itself after each snapshot. To remove old data now, call the ${kind}'s erase()`
      if (role === 'history' || role === 'dead' || state.length === 0) return null
      return `whose shared state would still list those jobs. Use 'highwater queue cancel ${name}'`
    case 'delete': {
      // A queue makes a new history, and a new shared state if both of its topics have gone.
      const together = isState ? state : topics.filter((it) => it.role !== 'history')
      const isNeeded = together.some(({ topic }) => topic === change.topic)
      if (!isNeeded || together.every(({ topic }) => deleted.has(topic))) return null
      return `whose other topics depend on it. To delete all of it, run 'highwater ${kind} delete ${name}'`
    }
  }
}

function harmToGroup({ name }: Owner, change: GroupChange): string | null {
  switch (change.action) {
    case 'configure':
      return change.group === name ? harmOfSettings(NEEDS.workers, change) : null
    case 'join':
      return `whose workers would never get the jobs that you read. To look at them, run 'highwater queue jobs ${name}'`
    case 'delete':
      return `whose finished jobs would run again. To delete all of it, run 'highwater queue delete ${name}'`
    case 'change the offsets of':
      // Where a queue stands in the user's own topic (its option `topic`) is the user's choice.
      if (change.places.every(({ topic }) => topic !== change.group)) return null
      return `whose jobs would be lost or run again. Use 'highwater queue cancel ${name}' or 'highwater queue retry ${name}'`
  }
}

function harmOfSettings(needs: Needs<string | number>, { changes }: Configure): string | null {
  for (const [key, wanted, danger] of needs) {
    const value = changes.findLast(({ name }) => name === key)?.value
    if (value === undefined) continue
    // Kafka's defaults reach each minimum. Any other value must not depend on a broker's default.
    const isMinimum = typeof wanted === 'number'
    const isSafe = isMinimum
      ? value === null || Number(value) >= wanted
      : value?.trim().toLowerCase() === wanted.toLowerCase()
    if (!isSafe)
      return `which needs ${key}=${wanted}${isMinimum ? ' or more' : ''}. Otherwise ${danger}`
  }
  return null
}
