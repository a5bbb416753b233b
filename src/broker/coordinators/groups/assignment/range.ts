/**
 * The assignor `range`: each topic is cut into one run of partitions for each of its subscribers,
 * so that topics of equal size stay co-partitioned. The result is that of Apache Kafka's
 * `RangeAssignor`.
 */
import type { Assignor, Subscriber } from './assignment.ts'
import { IndexedGroup } from './indexed-group.ts'

export const assignRange: Assignor = (subscribers, topicOf) => {
  const indexed = new IndexedGroup(subscribers, topicOf)
  const rests = indexed.topics.map(({ slots }) => ({ slots, next: 0, takers: 0 }))
  type Rest = (typeof rests)[number]
  for (const { topics } of indexed.members) {
    for (const { index } of topics) (rests[index] as Rest).takers += 1
  }
  for (const member of indexed.members.toSorted((a, b) => compare(a.subscriber, b.subscriber))) {
    for (const { index } of member.topics) {
      const rest = rests[index] as Rest
      const end = rest.next + Math.ceil((rest.slots.length - rest.next) / rest.takers)
      for (; rest.next < end; rest.next++) member.slots.push(rest.slots[rest.next] as number)
      rest.takers -= 1
    }
  }
  return indexed.targets()
}

/** Static members come first, by instance id: a restart changes the member id, but not the place. */
function compare(a: Subscriber, b: Subscriber): number {
  const dynamicLast =
    Number(typeof b.instanceId === 'string') - Number(typeof a.instanceId === 'string')
  if (dynamicLast !== 0) return dynamicLast
  return (a.instanceId ?? a.memberId) < (b.instanceId ?? b.memberId) ? -1 : 1
}
