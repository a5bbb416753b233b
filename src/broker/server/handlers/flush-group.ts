/** FlushGroup, a private API of Highwater: flushes a group's offsets to this broker's disks now. */
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { FlushGroupApi } from '#kafka/protocol/extensions'
import { LogError } from '#storage/log'
import { authorizeGroupRead, requireAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'

export const flushGroup = defineHandler(FlushGroupApi, {
  authorize: requireAcl(authorizeGroupRead),
  async handle(broker, { groupId }) {
    // The state of a share group may lie in any of these. A log without new records costs no flush.
    const shareStates = broker.image().topics.byName(SHARE_STATE_TOPIC)?.partitions ?? []
    const replicas = [
      broker.logs.get(OFFSETS_TOPIC, broker.groups.partitionFor(groupId)),
      ...shareStates.map(({ index }) => broker.logs.get(SHARE_STATE_TOPIC, index)),
    ]
    try {
      const logs = replicas.flatMap((stored) => stored?.openedLog ?? [])
      await Promise.all(logs.map(async (log) => log.flush()))
      return { errorCode: errorCodes.NONE }
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      return { errorCode: errorCodes.KAFKA_STORAGE_ERROR }
    }
  },
})
