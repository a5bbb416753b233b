import { expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import type { Clock, Telemetry } from '#foundation/io'
import { AlterPartitionRequest, decodeRequest, encodeRequest } from '#kafka/protocol'
import type { AlterPartitionResponseData, AlterPartitionRequestData } from '../messages.ts'
import { AlterPartitionManager } from './isr-driver.ts'
import type { IsrProposal } from './isr.ts'
import type { Leader } from './leader.ts'

const COUNT = 20_000

/** The request as a remote controller decodes it. */
function received(request: AlterPartitionRequestData): AlterPartitionRequestData {
  const header = { correlationId: 1, clientId: null }
  const frame = Buffer.concat(encodeRequest(AlterPartitionRequest, 3, header, request))
  const decoded = decodeRequest(frame.subarray(4))
  if (!decoded.ok) throw new Error(decoded.message)
  return AlterPartitionRequest.decode(decoded.body, decoded.version)
}

test('20,000 ISR changes reach the controller in requests that are small enough to decode', async () => {
  let changed = 0
  const allChanged = new Promise<void>((resolve) => {
    const isr = new AlterPartitionManager({
      nodeId: 1,
      clock: {
        monotonicMs: () => 0,
        after: (_, callback) => {
          setImmediate(callback)
          return { cancel: () => {} }
        },
      } as Clock,
      telemetry: { log: () => {} } as unknown as Telemetry,
      brokerEpoch: () => 1,
      alterPartition: (request) => Promise.resolve(answerTo(received(request))),
    })
    for (let index = 0; index < COUNT; index++) {
      const proposal = {
        kind: 'shrink',
        isr: [1, 2],
        brokerEpochs: [1, 1],
        leaderEpoch: 0,
        partitionEpoch: 0,
      } as unknown as IsrProposal
      const leader = {
        replica: { topicId: ZERO_UUID, index, name: `t-${index}` },
        state: { isr: { pending: proposal } },
        handleIsrResponse() {
          if (++changed === COUNT) resolve()
          return 'committed'
        },
      } as unknown as Leader
      isr.propose(leader, proposal)
    }
  })
  await allChanged
  expect(changed).toBe(COUNT)
})

function answerTo({ topics }: AlterPartitionRequestData): AlterPartitionResponseData {
  return {
    throttleTimeMs: 0,
    errorCode: 0,
    topics: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex, newIsrWithEpochs }) => ({
        partitionIndex,
        errorCode: 0,
        leaderId: 1,
        leaderEpoch: 0,
        isr: newIsrWithEpochs.map(({ brokerId }) => brokerId),
        leaderRecoveryState: 0,
        partitionEpoch: 1,
      })),
    })),
  }
}
