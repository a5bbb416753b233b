import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { ShardLogError } from '#broker/coordinators/runtime'
import type { Partition } from '#broker/replication'
import { PartitionShardLog } from './partition-shard-log.ts'

test('a partition whose log dir is offline fails its shard, and not before that is loaded', async () => {
  const log = new PartitionShardLog(() =>
    Promise.reject(new LogError('FAILED', 'Log dir /d has failed')),
  )
  await expect(log.open()).rejects.toThrow(ShardLogError)
  const wanted = { errorCode: errorCodes.KAFKA_STORAGE_ERROR }
  await expect(log.open()).rejects.toMatchObject(wanted)
  expect(log.currentEpoch).toBe(-1)
})

test('an error that is not from the log is passed on unchanged', async () => {
  const log = new PartitionShardLog(() => {
    throw new TypeError('a bug')
  })
  await expect(log.open()).rejects.toThrow(TypeError)
})

test('pruning a log whose dir has failed does nothing, and does not end the node', async () => {
  const calls: string[] = []
  const failed = {
    flush() {
      calls.push('flush')
      throw new LogError('FAILED', 'Log dir /d has failed')
    },
    deleteRecordsBefore: () => calls.push('delete'),
  }
  const log = new PartitionShardLog(() => ({ log: failed, leader: null }) as unknown as Partition)
  await log.open()
  log.deleteBefore(5)
  await setImmediate()
  expect(calls).toEqual(['flush'])
})

test('a coordinator doubts that it leads as soon as its log dir has failed', async () => {
  const partition = { isLeaseExpired: false, isUsable: true }
  const log = new PartitionShardLog(() => partition as Partition)
  await log.open()
  expect(log.isInDoubt).toBe(false)
  partition.isUsable = false
  expect(log.isInDoubt).toBe(true)
})
