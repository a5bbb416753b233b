/** Restarts a node whose one partition of `__consumer_offsets` holds a million keys. */
import { checkError } from '#client'
import { askCoordinator, committedOffsets } from '#client/admin'
import { commitOffsets, outsider } from '#client/offsets'
import { TestClient } from '../../test/harness/client.ts'
import { eventually } from '../../test/harness/eventually.ts'
import { besideApache } from '../lib/beside-apache.ts'
import type { Figures } from '../lib/beside-apache.ts'
import type { BenchOptions } from '../lib/options.ts'
import { createTopic } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'

const TOPIC = 'read'
const GROUPS = 5_000
const PARTITIONS = 200

export function coordinatorCase(table: Table, { rounds }: BenchOptions): Promise<void> {
  return besideApache(table, { settings: { 'offsets.topic.num.partitions': '1' }, rounds, measure })
}

async function measure(node: Node, round: number): Promise<Figures> {
  if (round === 0) await fill(node)
  await node.end()
  const launchedMs = performance.now()
  await node.start()
  const readyMs = performance.now()
  // With a short timeout the client's growing pauses between retries do not blur the result.
  const client = new TestClient(`127.0.0.1:${node.port}`, 100)
  const offsets = await eventually(
    'the offsets',
    () => committedOffsets(client, `group-${GROUPS}`, null),
    300_000,
  )
  const loadedMs = performance.now()
  await client.close()
  if (offsets.length !== PARTITIONS) throw new Error(`${node.name} has ${offsets.length} offsets`)
  return {
    'a million offsets: ms from ready to loaded': loadedMs - readyMs,
    'a million offsets: ms from launch to loaded': loadedMs - launchedMs,
  }
}

async function fill({ port }: Node): Promise<void> {
  await createTopic(port, TOPIC, PARTITIONS)
  const client = new TestClient(`127.0.0.1:${port}`)
  const commits = Array.from({ length: PARTITIONS }, (_, partition) => ({
    topic: TOPIC,
    partition,
    offset: 0,
  }))
  for (let number = 1; number <= GROUPS; number++) {
    const group = `group-${number}`
    await askCoordinator(client, group, async (node) => {
      const results = await commitOffsets(node, outsider(group), commits)
      for (const { errorCode } of results) checkError(errorCode, `commit for ${group}`)
    })
  }
  await client.close()
}
