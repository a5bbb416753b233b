/** Consumes as a member of a classic group: runs one fetch loop per generation. */
import type { TopicPartition } from '#foundation/base'
import { aborted } from '#foundation/io'
import type { ClusterClient } from '../cluster-client.ts'
import { planAssigned, readAndCommit, withNewPartitionsFromStart } from './assigned-partitions.ts'
import type { GroupConsumerOptions } from './assigned-partitions.ts'
import { untilCreatedAgain } from './deleted-topics.ts'
import type { Deletion } from './deleted-topics.ts'
import { GroupMember } from './group-member.ts'

export async function consumeAsGroup(
  client: ClusterClient,
  given: GroupConsumerOptions,
): Promise<void> {
  const options = await withNewPartitionsFromStart(client, given)
  const member = new GroupMember(client, options.groupId, options.topics)
  try {
    while (!options.signal.aborted && (await consumeGeneration(client, member, options)));
  } finally {
    await member.leave()
  }
}

/** Returns true if the group is rebalancing and the member must rejoin. */
async function consumeGeneration(
  client: ClusterClient,
  member: GroupMember,
  options: GroupConsumerOptions,
): Promise<boolean> {
  const over = new AbortController()
  const assigned = await joinUnlessStopped(member, options.signal, over)
  if (assigned === null) return false
  const plans = await planAssigned(client, assigned, options)
  const signal = AbortSignal.any([options.signal, over.signal])
  const rejoin = async (deletion: Deletion): Promise<[]> => {
    await untilCreatedAgain(client, deletion, options)
    over.abort()
    return []
  }
  const onDeleted = options.stopsAtEnd ? undefined : rejoin
  await readAndCommit(client, plans, { ...options, signal, onDeleted }, (commits) =>
    member.commit(commits),
  )
  // A member without partitions waits, because the next rebalance may assign it some.
  if (!options.stopsAtEnd && plans.length === 0) await aborted(signal)
  return over.signal.aborted && !options.signal.aborted
}

/** A join waits for the slowest member, so return null as soon as `signal` aborts. */
async function joinUnlessStopped(
  member: GroupMember,
  signal: AbortSignal,
  over: AbortController,
): Promise<TopicPartition[] | null> {
  const joining = member.join(() => over.abort())
  return Promise.race([joining, aborted(signal).then(() => null)])
}
