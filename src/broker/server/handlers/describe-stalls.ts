/**
 * DescribeStalls, a private API of Highwater: reports the partitions whose commits are stalled, the
 * disk latency of each log dir, and how many replicas have left the ISR because of their disk. It
 * must make no disk call.
 */
import { errorCodes } from '#kafka/protocol'
import { DescribeStallsApi } from '#kafka/protocol/extensions'
import { diskFaultCounts } from '../disk-fault-counts.ts'
import { defineHandler } from '../handler.ts'

const PARTITIONS_MAX = 1_000

export const describeStalls = defineHandler(DescribeStallsApi, {
  authorize(request, { access, runHandler, refuse }) {
    const errorCode = access.check('DESCRIBE', 'CLUSTER')
    const authorizeTopic = (name: string): number =>
      access.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', name)
        ? 0
        : errorCodes.TOPIC_AUTHORIZATION_FAILED
    return errorCode === 0 ? runHandler(request, { authorizeTopic }) : refuse(request, errorCode)
  },
  handle: (broker, _request, { authorizeTopic }) => ({
    errorCode: 0,
    brokerId: broker.nodeId,
    dirs: broker.logs.dirs
      .filter(({ failure }) => failure === null)
      .map(({ path, diskReading }) => ({
        path,
        ...diskReading,
        recentFlushMs: diskReading.recentFlushMs ?? -1,
      })),
    partitions: broker.partitions.commitWatch
      .stalled()
      .filter(({ topic }) => !authorizeTopic?.(topic))
      .slice(0, PARTITIONS_MAX),
    aside: diskFaultCounts(broker.image()),
  }),
})
