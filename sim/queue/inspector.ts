/** Looks at the queue's topics and groups from outside. Its calls throw the client's errors. */
import { partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import { groupOffsets } from '#client/admin'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import type { LogEnds } from '#client/offsets'
import { readDeadLetters } from '#libraries/queue'
import type { StoredDeadLetter } from '#libraries/queue'
import { LAYOUT } from './scene.ts'

/** By {@link partitionName}. */
export async function endsOf(
  client: ClusterClient,
  topics: readonly string[],
): Promise<Map<string, LogEnds>> {
  return listStartAndEndOffsets(client, await partitionsOf(client, topics, null))
}

/** Null if no job waits or runs. The ends are read last, so that they include a job that has just moved. */
export async function whatWaits(
  client: ClusterClient,
  topics: readonly string[],
): Promise<string | null> {
  const offsets = [
    ...(await groupOffsets(client, { group: LAYOUT.name, kind: 'share' })),
    ...(await groupOffsets(client, { group: LAYOUT.delayed, kind: 'consumer' })),
  ]
  for (const [name, { start, end }] of await endsOf(client, topics)) {
    const offset = offsets.find((it) => partitionName(it) === name)?.offset ?? start
    if (Math.max(offset, start) < end) return `${name} is done up to ${offset} of ${end}`
  }
  return null
}

export async function lettersOf(client: ClusterClient): Promise<StoredDeadLetter[]> {
  const letters: StoredDeadLetter[] = []
  for await (const letter of readDeadLetters(client, LAYOUT)) letters.push(letter)
  return letters
}
