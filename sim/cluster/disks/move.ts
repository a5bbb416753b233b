import { AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse } from '#kafka/protocol'
import { checkTrouble, defineOperation } from '../operation.ts'
import type { ClusterOperation } from '../operation.ts'

/** Moves a replica to one of its node's log dirs. The one that it is in cancels a running move. */
export function moveBetween(logDirs: readonly string[]): ClusterOperation {
  return defineOperation({
    name: 'move between log dirs',
    weight: 4,
    request: AlterReplicaLogDirsRequest,
    response: AlterReplicaLogDirsResponse,
    sample({ shadow, prng }) {
      const targets = shadow.targets().filter(({ leadership }) => leadership.replicas.length > 0)
      if (targets.length === 0) return null
      const { topic, index, leadership } = prng.pick(targets)
      const nodeId = prng.pick(leadership.replicas)
      return { nodeId, name: topic.name, index, path: prng.pick(logDirs) }
    },
    nodeId: ({ nodeId }) => nodeId,
    build: ({ path, name, index }) => ({
      dirs: [{ path, topics: [{ name, partitions: [index] }] }],
    }),
    predict(_shadow, _input, reply) {
      if (reply.kind !== 'answer') return
      const errorCode = reply.answer.results[0]?.partitions[0]?.errorCode ?? 0
      if (errorCode !== 0) checkTrouble('AlterReplicaLogDirs', errorCode)
    },
  })
}
