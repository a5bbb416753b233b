import { expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import type { TransactionCoordinator } from '#broker/coordinators/transactions'
import type { Partition } from '#broker/replication'
import type { LeadingNode } from '../lookup.ts'
import { TransactionVerifier } from './verifier.ts'

/** Verifies a write on node 1. Node 2 coordinates in epoch 3, and must not be asked. */
function verdictWithoutAsking(transactionalId: string, coordinatorEpoch: number): Promise<number> {
  const node = {
    nodeId: 1,
    brokerSettings: () => new Map(),
    image: () => ({ topics: { byName: () => ({ partitions: [{ leader: 2, leaderEpoch: 3 }] }) } }),
  } as unknown as LeadingNode
  const coordinator = { partitionFor: () => 0 } as unknown as TransactionCoordinator
  const log = { producer: () => ({ coordinatorEpoch, currentTxnStartOffset: -1 }) }
  const partition = {
    isUsable: true,
    leader: {},
    replica: { name: 't-0' },
    log,
  } as unknown as Partition
  const producer = { transactionalId, producerId: 7, producerEpoch: 0 }
  const verifier = new TransactionVerifier(node, coordinator, () =>
    Promise.reject(new Error('must not connect')),
  )
  return verifier.verify(
    { producer, partitions: [partition], addsPartitions: true, retries: true },
    (verification) => Promise.resolve(verification.check(partition, producer)),
  )
}

test('refuses a transactional id that is empty', async () => {
  expect(await verdictWithoutAsking('', 3)).toBe(errorCodes.INVALID_REQUEST)
})

test('does not ask a coordinator whose successor has already written a marker', async () => {
  expect(await verdictWithoutAsking('a', 4)).toBe(errorCodes.COORDINATOR_NOT_AVAILABLE)
})
