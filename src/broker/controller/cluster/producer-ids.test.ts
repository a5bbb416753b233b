import { describe, expect, it } from 'vitest'
import { applyRecords } from '#kafka/metadata'
import { errorName } from '#kafka/protocol'
import { clusterOf } from '../images.fixture.ts'
import { allocateProducerIds } from './producer-ids.ts'

describe('allocateProducerIds', () => {
  it('puts each producer id into only one block', () => {
    let image = clusterOf(2)
    const blocks = [1, 2, 1].map((brokerId) => {
      const request = { brokerId, brokerEpoch: brokerId * 10 }
      const { records, response } = allocateProducerIds(image, request)
      image = applyRecords(image, records)
      return [response.producerIdStart, response.producerIdLen]
    })
    expect(blocks).toEqual([
      [0, 1000],
      [1000, 1000],
      [2000, 1000],
    ])
  })

  it('refuses an incarnation that is over', () => {
    const { records, response } = allocateProducerIds(clusterOf(1), { brokerId: 1, brokerEpoch: 9 })
    expect(errorName(response.errorCode)).toBe('STALE_BROKER_EPOCH')
    expect(records).toEqual([])
  })
})
