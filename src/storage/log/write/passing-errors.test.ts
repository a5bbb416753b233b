/** One disk call fails with an error that passes. The log must go on correctly, or go offline. */
import { describe, expect, test } from 'vitest'
import { Lives } from '../flush/processes.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batch, BY_COORDINATOR, EPOCH, marker, numbered } from '../logs.fixture.ts'

const fail = (code: 'IO' | 'NO_SPACE' | 'TOO_MANY_FILES') => ({ kind: 'fail', code }) as const

async function abortedIn(lives: Lives, log: PartitionLog): Promise<unknown> {
  const all = { maxBytes: 1e6, minOneBatch: true, offsetEndMax: log.logEnd }
  const read = log.read(0, { ...all, abortedTransactions: true })
  const result = await lives.world.settle(Promise.resolve(read))
  return result.kind === 'batches' ? result.abortedTransactions : result
}

describe.each([
  ['read', 'IO'],
  ['read', 'TOO_MANY_FILES'],
  ['truncate', 'NO_SPACE'],
] as const)('when each %s of a truncation fails with %s in turn,', (operation, code) => {
  test.each(['repeated', 'stopped'])(
    'the aborted transactions match the markers once the truncation is %s',
    async (then) => {
      for (let nth = 1, hasFailed = true; hasFailed; nth++) {
        const lives = new Lives(1)
        let log = await lives.open()
        log.append(numbered(7, 0, { transactional: true }), EPOCH)
        log.append(batch(), EPOCH)
        log.append(marker(7, false), BY_COORDINATOR)
        log.roll()
        await lives.commit(log, 2)
        await lives.rest()

        const fault = { operations: [operation], nth, effect: fail(code) }
        const removeFault = lives.machine.volume.inject(fault)
        const [cut] = await lives.world.settle(Promise.allSettled([log.truncateTo(2)]))
        hasFailed = cut.status === 'rejected'
        removeFault()
        await lives.rest()
        if (then === 'repeated' && log.isUsable)
          await lives.world.settle(log.truncateTo(log.logEnd))
        log = await lives.reopenAfter('stop')

        const aborted = log.logEnd > 2 ? [{ producerId: 7, firstOffset: 0 }] : []
        expect([await abortedIn(lives, log), log.damage], `call ${nth}`).toEqual([aborted, []])
      }
    },
  )
})

test('a sync that finds no descriptor does not hide a failed one beside it', async () => {
  const lives = new Lives(1)
  const log = await lives.open()
  log.append(batch(), EPOCH)
  log.roll()
  log.append(batch(), EPOCH)
  const { volume } = lives.machine
  volume.inject({ operations: ['sync'], path: /0\.log$/, effect: fail('TOO_MANY_FILES') })
  volume.inject({ operations: ['sync'], path: /1\.log$/, effect: fail('IO') })
  await expect(lives.world.settle(log.flush())).rejects.toMatchObject({ code: 'FAILED' })
})
