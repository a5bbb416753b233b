/** What the checks of consumer groups, share groups and streams groups have in common. */
import type { DraftRecord } from '#kafka/coordinator-records'
import { FetchRequest, FetchResponse } from '#kafka/protocol'
import { offsetEndOf, readRecords, wholeBatches } from '#kafka/records'
import { checkError } from '#client'
import type { Settings } from '../../harness/broker.ts'
import type { TestClient } from '../../harness/client.ts'
import type { Tools } from '../tools/tools.ts'

const DEAD_LETTERS = 'dlq.letters'

/** Quick heartbeats and targets, and sessions that outlast a check. */
export const QUICK_GROUPS: Settings = {
  'share.coordinator.state.topic.num.partitions': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  ...Object.fromEntries(
    ['consumer', 'share', 'streams'].flatMap((kind) => [
      [`group.${kind}.min.heartbeat.interval.ms`, '200'],
      [`group.${kind}.heartbeat.interval.ms`, '200'],
      [`group.${kind}.assignment.interval.ms`, '0'],
      [`group.${kind}.max.session.timeout.ms`, '600000'],
      [`group.${kind}.session.timeout.ms`, '600000'],
    ]),
  ),
}

/** Lets a share group begin at the first record, and gives it a topic for dead letters. */
export async function withDeadLetters(
  client: TestClient,
  tools: Tools,
  groupId: string,
): Promise<void> {
  // kafka-topics of 4.3 refuses this key before it asks a broker.
  await client.createTopic(DEAD_LETTERS)
  await client.alterTopic(DEAD_LETTERS, 'errors.deadletterqueue.group.enable', 'true')
  const configs = [
    'share.auto.offset.reset=earliest',
    `errors.deadletterqueue.topic.name=${DEAD_LETTERS}`,
    'errors.deadletterqueue.copy.record.enable=true',
  ]
  await tools.run('configs', ['--alter', '--group', groupId, '--add-config', configs.join()])
}

export async function deadLetters(client: TestClient) {
  return (await recordsOf(client, DEAD_LETTERS)).map(({ value, headers }) => ({
    value: String(value),
    headers: headers.map((header) => `${header.key}=${String(header.value)}`),
  }))
}

/** The records of a coordinator's topic. */
export async function logOf(client: TestClient, topic: string): Promise<DraftRecord[]> {
  return (await recordsOf(client, topic)).flatMap(({ key, value }) =>
    key === null ? [] : { key, value },
  )
}

/** Reads all partitions from offset 0. */
async function recordsOf(client: TestClient, topic: string) {
  const all: Array<ReturnType<typeof readRecords>[number]> = []
  const { topics } = await client.metadata([topic])
  for (const { partitionIndex: partition, leaderId } of topics[0]?.partitions ?? []) {
    const node = await client.node(leaderId)
    for (let fetchOffset = 0, end = 1; fetchOffset < end;) {
      const partitions = [{ partition, fetchOffset, partitionMaxBytes: 1_000_000 }]
      const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topic, partitions }] }
      const { responses } = await node.send(FetchRequest, FetchResponse, request, {
        versionMax: 12,
      })
      const fetched = responses[0]?.partitions[0]
      checkError(fetched?.errorCode ?? -1, `read ${topic}-${partition}`)
      const bytes = fetched?.records ?? Buffer.alloc(0)
      end = bytes.length === 0 ? 0 : (fetched?.highWatermark ?? 0)
      for (const header of wholeBatches(bytes)) {
        all.push(...readRecords(bytes, header))
        fetchOffset = offsetEndOf(header)
      }
    }
  }
  return all
}
