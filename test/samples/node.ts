/** A node of the scene's version in this thread, where it has the sample's clock. */
import assert from 'node:assert/strict'
import { join } from 'node:path'

import type { Disk } from '#foundation/io'
import type { Settings } from '../harness/broker.ts'
import { callHere } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { CLUSTER_ID } from '../harness/test-world.ts'
import { load } from './release.ts'
import type { Scene } from './release.ts'

export interface SampleNode {
  readonly brokers: string
  readonly ports: readonly number[]
  readonly schemaRegistryUrl: string | null
  /** The names of the events that it has logged so far. */
  readonly events: readonly string[]
  /** Today's client and command, whatever the node's version. Arguments have no spaces. */
  readonly client: TestClient
  readonly cli: (line: string, stdin?: string) => Promise<string>
}

const SETTINGS = {
  listeners: 'PLAINTEXT://127.0.0.1:0',
  'http.listener': '',
  'log.flush.journal.bytes': '0',
  'log.dir.reserve.bytes': '0',
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '3',
  'share.coordinator.state.topic.num.partitions': '3',
  'group.initial.rebalance.delay.ms': '0',
  'group.share.min.heartbeat.interval.ms': '500',
  'group.share.heartbeat.interval.ms': '500',
}

/** Its data is in the scene's `data` by default. With `hasFixedId`, a wiped node keeps its cluster id. */
export async function withNode<T>(
  scene: Scene,
  settings: Settings,
  work: (node: SampleNode) => Promise<T>,
  { hasFixedId = false, wrapDisk = (disk: Disk): Disk => disk } = {},
): Promise<T> {
  const { nodeIo, MetricRegistry } = await load(scene, 'io')
  const { fromCommandLine, startNode } = await load(scene, 'node')
  const all = { ...SETTINGS, 'log.dirs': join(scene.folder, 'data'), ...settings }
  const source = fromCommandLine(Object.entries(all).map((pair) => pair.join('=')))
  const events: string[] = []
  const log = (_level: string, event: string): void => void events.push(event)
  const telemetry = { log, metrics: new MetricRegistry() }
  const io = nodeIo()
  const node = await startNode({ ...io, disk: wrapDisk(io.disk), hasThreads: false, telemetry }, [
    { ...source, ...(hasFixedId && { clusterId: CLUSTER_ID }) },
  ])
  const ports = node.kafka.map(({ port }) => port)
  const brokers = `127.0.0.1:${ports[0]}`
  const client = new TestClient(brokers)
  const cli = async (line: string, stdin = ''): Promise<string> => {
    const { code, stdout, stderr } = await callHere([...line.split(' '), '-b', brokers], { stdin })
    assert(code === 0, `highwater ${line}: ${stderr}`)
    return stdout.trim()
  }
  try {
    const { schemaRegistryUrl } = node
    return await work({ brokers, ports, schemaRegistryUrl, events, client, cli })
  } finally {
    await client.close()
    await node.stop()
  }
}
