/**
 * Implements a test's `Group`: waits until a group of any kind is stable or has caught up, reads
 * its offsets, and configures it. It acts as an ordinary client, so it also works on an existing
 * Kafka.
 */
import { counted, partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import { findGroup, groupOffsets } from '#client/admin'
import type { CommittedPartitionOffset, GroupDescription } from '#client/admin'
import type {
  CommittedOffset,
  Config,
  Group,
  GroupMember,
  StableOptions,
  WaitOptions,
} from '../api/observing.ts'
import { checkFields, integer, milliseconds } from '../arguments.ts'
import type { Backend } from '../backend.ts'
import { readConfig } from '../options.ts'
import { readableRanges, readRange } from './reading.ts'
import { NotYet, waitFor } from './wait.ts'
import type { Wait } from './wait.ts'

const WAIT_RULES = { timeoutMs: milliseconds }
/** A member that does not fetch for this long is taken to have paused its partitions. */
const FIRST_FETCH_MS_MAX = 2_000

export class GroupHandle implements Group {
  readonly id: string
  readonly #backend: Backend

  constructor(backend: Backend, id: string) {
    this.id = id
    this.#backend = backend
  }

  async stable(options: StableOptions = {}): Promise<GroupMember[]> {
    checkFields('the options of stable', options, { ...WAIT_RULES, members: integer(0) })
    const { members: count } = options
    const size = count === undefined ? '' : ` with ${counted(count, 'member')}`
    let stableSinceMs: number | null = null
    return await waitFor(this.#backend, this.#wait(`be stable${size}`, options), async (client) => {
      const group = await findGroup(client, this.id)
      if (count === 0 && (group?.members.length ?? 0) === 0) return []
      if (group === null) return new NotYet('no such group')
      const { state, members } = group
      const isComplete = state === 'Stable' && members.length === (count ?? members.length)
      const unassigned = isComplete ? await unassignedOf(client, group) : []
      if (!isComplete || unassigned.length > 0) {
        stableSinceMs = null
        const rest = unassigned.length > 0 ? `; nobody has ${unassigned.join(' ')} yet` : ''
        return new NotYet(`it ${state} with ${describeMembers(members)}${rest}`)
      }
      const nowMs = this.#backend.waitClock.monotonicMs()
      stableSinceMs ??= nowMs
      const late = members.filter((member) => this.#isYetToFetch(member))
      if (late.length > 0 && nowMs - stableSinceMs < FIRST_FETCH_MS_MAX) {
        return new NotYet(`no fetch yet from ${describeMembers(late)}`)
      }
      return members.map(({ memberId, clientId, partitions }) => ({
        memberId,
        clientId,
        partitions,
      }))
    })
  }

  /** A consumer that starts at the end of a log misses what is written before it looks up that end. */
  #isYetToFetch({ memberId, partitions }: GroupMember): boolean {
    return partitions.some((partition) => this.#backend.isYetToFetch?.(memberId, partition))
  }

  async caughtUp(options: WaitOptions = {}): Promise<void> {
    checkFields('the options of caughtUp', options, WAIT_RULES)
    await waitFor(this.#backend, this.#wait('catch up', options), async (client) => {
      const group = await findGroup(client, this.id)
      if (group === null) return new NotYet('no such group')
      const { state, members } = group
      const status = `it ${state} with ${describeMembers(members)}`
      // During a rebalance the members' topics are not known.
      if (state !== 'Stable' && state !== 'Empty') return new NotYet(status)
      if ((await unassignedOf(client, group)).length > 0) return new NotYet(status)
      const committed = await groupOffsets(client, group)
      const read = [...committed, ...members.flatMap(({ partitions }) => partitions)]
      if (read.length === 0) return new NotYet(`${status} and no offsets`)
      const topics = [...new Set(read.map(({ topic }) => topic))]
      const lags = (
        await Promise.all(topics.map((it) => describeLag(client, it, committed)))
      ).flat()
      return lags.length === 0 ? undefined : new NotYet([status, ...lags].join('; '))
    })
  }

  async offsets(options: WaitOptions = {}): Promise<CommittedOffset[]> {
    checkFields('the options of offsets', options, WAIT_RULES)
    const wait = this.#wait('report its offsets', options)
    const all = await waitFor(this.#backend, wait, async (client) => {
      const group = await findGroup(client, this.id)
      return group === null ? [] : groupOffsets(client, group)
    })
    return all.map(({ topic, partition, offset }) => ({ topic, partition, offset }))
  }

  async configure(config: Config): Promise<void> {
    await this.#backend.configureGroup(this.id, readConfig(config))
  }

  #wait(goal: string, { timeoutMs }: WaitOptions): Wait {
    const name = this.id
    return { subject: { kind: 'group', name }, wanted: `group '${name}' to ${goal}`, timeoutMs }
  }
}

/**
 * The partitions that a share group subscribes to, and that no member has yet. Such a group is
 * `Stable` from its first member on, but gets a partition only once its start offset is stored.
 */
export async function unassignedOf(
  client: ClusterClient,
  group: GroupDescription,
): Promise<string[]> {
  const names = new Set(group.kind === 'share' ? group.members.flatMap(({ topics }) => topics) : [])
  if (names.size === 0) return []
  const assigned = new Set(group.members.flatMap(({ partitions }) => partitions.map(partitionName)))
  const { topics } = await client.metadata([...names])
  return topics
    .flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex }) => partitionName(name ?? '', partitionIndex)),
    )
    .filter((name) => !assigned.has(name))
}

/** One text for each partition that has a record at or after its committed offset. */
async function describeLag(
  client: ClusterClient,
  topic: string,
  committed: readonly CommittedPartitionOffset[],
): Promise<string[]> {
  const offsets = new Map(committed.map((item) => [partitionName(item), item]))
  const texts: string[] = []
  for (const range of (await readableRanges(client, topic, 'read_committed')) ?? []) {
    const name = partitionName(range)
    const { offset, lag } = offsets.get(name) ?? {}
    // A share group's stored start offset may stay behind records that are done.
    if (lag === 0) continue
    // Many consumers never commit past a final transaction marker, so look for a real record.
    const rest = await readRange(client, { ...range, start: Math.max(range.start, offset ?? 0) }, 1)
    if (rest.length > 0) texts.push(`${name} ends at ${range.end}, committed: ${offset ?? 'none'}`)
  }
  return texts
}

function describeMembers(members: readonly GroupMember[]): string {
  if (members.length === 0) return 'no members'
  const each = members.map(
    ({ clientId, partitions }) =>
      `'${clientId}' has ${partitions.map(partitionName).join(' ') || 'no partitions'}`,
  )
  return `${counted(members.length, 'member')} (${each.join(', ')})`
}
