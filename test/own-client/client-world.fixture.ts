/** Both libraries in one program, on a simulated cluster of three that a test starts node by node. */
import { ReplicatedMachine } from '#libraries/replicated-log'
import { ClusterClient } from '../../src/client/cluster-client.ts'
import type { ConnectionPool } from '../../src/client/connection-pool.ts'
import { JobQueue } from '../../src/libraries/queue/job-queue.ts'
import { loadReplicatedLog } from '../../src/libraries/queue/state/replicated-log.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../harness/test-world.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'

await loadReplicatedLog()

const SMALL = { 'log.flush.journal.bytes': '0', 'log.dir.reserve.bytes': '0' }

export class ClientWorld extends TestWorld {
  /** What the queues have told their `onError`. */
  readonly reports: string[] = []

  static with(test: (world: ClientWorld) => Promise<void>): () => Promise<void> {
    return () => {
      const world = new ClientWorld()
      return world.run(() => test(world), 3_600_000)
    }
  }

  async startMembers(...ids: number[]): Promise<void> {
    const starts = ids.map((id) => {
      const source = sourceOf({
        ...SMALL,
        'node.id': String(id),
        'process.roles': 'broker,controller',
        listeners: `PLAINTEXT://m${id}:9092,CONTROLLER://m${id}:9093`,
        'controller.quorum.voters': '1@m1:9093,2@m2:9093,3@m3:9093',
        'controller.listener.names': 'CONTROLLER',
        'default.replication.factor': '3',
        'min.insync.replicas': '2',
        'offsets.topic.num.partitions': '1',
        'share.coordinator.state.topic.num.partitions': '1',
      })
      return this.node(id).launch({ ...source, clusterId: CLUSTER_ID })
    })
    await Promise.all(starts)
  }

  /** Kills the machine's node, and starts a cluster of one there. */
  async startAlone(id: number, dir = '/alone'): Promise<void> {
    this.node(id).kill()
    const listeners = `PLAINTEXT://m${id}:9092`
    await this.node(id).launch(sourceOf({ ...SMALL, listeners, 'log.dirs': dir }))
  }

  client(
    ids = [1, 2, 3],
    pool?: ConnectionPool,
    timeoutMs = 10_000,
    seams = this.io,
  ): ClusterClient {
    const io = { ...seams, fetchJson: () => Promise.reject(new Error('There is no HTTP')) }
    const addresses = ids.map((id) => ({ host: `m${id}`, port: 9092 }))
    return new ClusterClient(io, addresses, timeoutMs, 'test', undefined, pool)
  }

  openList(client = this.client(), name = 'log') {
    return ReplicatedMachine.open(client, name, { ...LIST, onEvent: () => {} })
  }

  openQueue(client = this.client(), name = 'q', options = {}): Promise<JobQueue<string>> {
    return JobQueue.open(client, name, {
      ...options,
      report: (it) => void this.reports.push(it.message),
    })
  }
}
