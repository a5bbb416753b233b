/**
 * WriteTxnMarkers (27): a coordinator ends transactions in the partitions that this node leads.
 * Admin tools use it to abort a hanging transaction (KIP-664).
 */
import { WriteTxnMarkersRequest, WriteTxnMarkersResponse } from '../../protocol/index.ts'
import { Pace } from '../connections/turns.ts'
import { defineHandler } from '../handler.ts'
import { writeMarker } from '../transactions/marker-writer.ts'

export const writeTxnMarkers = defineHandler(WriteTxnMarkersRequest, WriteTxnMarkersResponse, {
  async handle(broker, request, { turns }) {
    const markers = request.markers.map((marker) => ({
      ...marker,
      commit: marker.transactionResult,
      topics: marker.topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: [...new Set(partitionIndexes)].map((partitionIndex) => ({
          partitionIndex,
          errorCode: 0,
        })),
      })),
    }))
    const writes = markers.flatMap((marker) =>
      marker.topics.flatMap(({ name, partitions }) =>
        partitions.map((result) => ({ marker, topic: name, result })),
      ),
    )
    await new Pace(turns).all(writes, async ({ marker, topic, result }) => {
      result.errorCode = await writeMarker(broker, marker, {
        topic,
        partition: result.partitionIndex,
      })
    })
    return { markers }
  },
})
