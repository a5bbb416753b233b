/**
 * The requests may register a broker that never runs, and the controller may give it replicas.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { present, uuidFromBytes } from '#foundation/base'
import { Trace } from '#foundation/simulated'
import { OFFSETS_TOPIC, supportedFeatures, TRANSACTIONS_TOPIC } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { CLUSTER_ID, featureRecords } from '../cluster/cluster.ts'
import { calmCluster, CONTROLLER_PORT, KAFKA_PORT } from '../cluster/profile.ts'
import { runToEnd } from '../seeds.ts'
import { Operator } from './operator.ts'
import { drawRequests } from './profile.ts'
import { Scene, STRANGER } from './scene.ts'
import { watch } from './watch.ts'

const timeoutMs = 5_000
const INTERNAL = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC]

interface Placement {
  readonly nodeCount: number
  readonly replicas: readonly number[]
  /** The stranger leads, and asks for this in-sync set. */
  readonly isr?: readonly number[]
}

function connectToController({ world, node }: Scene): Promise<NodeConnection> {
  const { network, clock } = world.machine('stranger').process('stranger').io
  const address = { host: `node${node.parts.quorum.leaderId}`, port: CONTROLLER_PORT }
  return NodeConnection.connect({ network, clock, ...address, clientId: 'stranger', timeoutMs })
}

/** Resolves with the epoch of the stranger, which is then unfenced. */
async function registerStranger(controller: NodeConnection): Promise<number> {
  const id = uuidFromBytes(Buffer.alloc(16, STRANGER), 0)
  const { brokerEpoch } = await controller.send(
    kafka.BrokerRegistrationRequest,
    kafka.BrokerRegistrationResponse,
    {
      brokerId: STRANGER,
      clusterId: CLUSTER_ID,
      incarnationId: id,
      logDirs: [id],
      rack: null,
      listeners: [
        { name: 'PLAINTEXT', host: `node${STRANGER}`, port: KAFKA_PORT, securityProtocol: 0 },
      ],
      features: Array.from(supportedFeatures, ([name, { min, max }]) => ({
        name,
        minSupportedVersion: min,
        maxSupportedVersion: max,
      })),
    },
    { timeoutMs },
  )
  await controller.send(
    kafka.BrokerHeartbeatRequest,
    kafka.BrokerHeartbeatResponse,
    {
      brokerId: STRANGER,
      brokerEpoch,
      currentMetadataOffset: brokerEpoch,
      wantFence: false,
      wantShutDown: false,
    },
    { timeoutMs },
  )
  return brokerEpoch
}

/** Makes the internal topics anew, with one partition each. */
async function place(scene: Scene, { replicas, isr }: Placement): Promise<void> {
  const controller = await connectToController(scene)
  const brokerEpoch = await registerStranger(controller)
  await controller.send(
    kafka.DeleteTopicsRequest,
    kafka.DeleteTopicsResponse,
    { topicNames: INTERNAL, timeoutMs },
    { timeoutMs, version: 5 },
  )
  const assignments = [{ partitionIndex: 0, brokerIds: replicas }]
  const layout = { numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  const created = await controller.send(
    kafka.CreateTopicsRequest,
    kafka.CreateTopicsResponse,
    { topics: INTERNAL.map((name) => ({ name, ...layout })), timeoutMs },
    { timeoutMs },
  )
  expect(created.topics).toMatchObject([{ errorCode: 0 }, { errorCode: 0 }])
  if (isr === undefined) return
  const partitions = [{ partitionIndex: 0, leaderEpoch: 0, partitionEpoch: 0, newIsr: isr }]
  const topics = created.topics.map(({ topicId }) => ({ topicId, partitions }))
  const altered = await controller.send(
    kafka.AlterPartitionRequest,
    kafka.AlterPartitionResponse,
    { brokerId: STRANGER, brokerEpoch, topics },
    { timeoutMs, version: 2 },
  )
  expect(altered.topics).toMatchObject([{ partitions: [{ isr }] }, { partitions: [{ isr }] }])
}

const PLACEMENTS: Record<string, Placement> = {
  'the only replica, beside one node': { nodeCount: 1, replicas: [STRANGER] },
  'the only replica, beside three nodes': { nodeCount: 3, replicas: [STRANGER] },
  'one of two replicas that must be in sync': { nodeCount: 3, replicas: [1, STRANGER] },
  'the only replica in sync': { nodeCount: 3, replicas: [STRANGER, 1, 2], isr: [STRANGER] },
}

test.each(Object.entries(PLACEMENTS))(
  'the operator restores service after a broker that never ran has had %s',
  async (_, placement) => {
    const profile = { ...drawRequests(1), ...calmCluster(placement.nodeCount, {}) }
    const scene = new Scene(profile, Trace.none)
    const { cluster } = scene
    const operator = new Operator(scene)
    const play = async (): Promise<void> => {
      for (const node of cluster.nodes) watch(node)
      await cluster.format(featureRecords(profile.featureLevels))
      cluster.start()
      while (!cluster.isUp) await operator.sleep(100)
      await operator.setUp()
      await operator.sleep(1_000)
      await place(scene, placement)
      await operator.sleep(15_000)
      await operator.tidyUp()
      await operator.checkService()
      await operator.sleep(5_000)
      for (const name of INTERNAL) {
        const { partitions } = present(scene.image.topics.byName(name), 'The topic exists')
        expect(partitions).toMatchObject([{ replicas: scene.nodeIds }])
      }
      cluster.kill()
    }
    const { failure } = await runToEnd(scene, play, { eventsMax: 1_000_000 })
    expect(failure).toBeNull()
  },
)
