import { DescribeProducersRequest, DescribeProducersResponse } from '#kafka/protocol'
import type { SimClient } from '../client.ts'
import { ONLY_NODE } from '../operation.ts'
import type { Shadow } from './shadow.ts'

/**
 * Each partition's producer state from DescribeProducers, as comparable text. Null if no response
 * came.
 */
export async function describeProducers(
  client: SimClient,
  shadow: Shadow,
): Promise<ReadonlyMap<string, string> | null> {
  const known = new Map<string, string>()
  for (const { name, partitions } of shadow.present()) {
    // As in Kafka, a crash may forget a producer whose records are all deleted.
    const whole = [...partitions.keys()].filter((index) => partitions[index]?.startMax === 0)
    const topics = [{ name, partitionIndexes: whole }]
    const reply = await client.send(
      ONLY_NODE,
      DescribeProducersRequest,
      DescribeProducersResponse,
      { topics },
    )
    if (reply.kind !== 'answer') return null
    const found = reply.answer.topics[0]?.partitions ?? []
    for (const { partitionIndex, errorCode, activeProducers } of found) {
      if (errorCode !== 0) continue
      const producers = activeProducers.map(
        ({ producerId, producerEpoch, lastSequence }) =>
          `${producerId}/${producerEpoch}: ${lastSequence}`,
      )
      known.set(`${name}-${partitionIndex}`, producers.sort().join(', '))
    }
  }
  return known
}
