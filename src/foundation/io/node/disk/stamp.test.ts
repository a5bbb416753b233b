import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../../../../test/harness/processes.ts'
import { StampFile } from './stamp.ts'

/** Above the limit of Linux and macOS. */
const NO_PID = 2 ** 30

function stampIn(dir: string): StampFile {
  return new StampFile(
    () => dir,
    async () => true,
  )
}

test('a holder sees that its stamp was replaced, also after the next one has gone', async () => {
  const dir = temporaryFolder('stamp')
  const [first, second] = [stampIn(dir), stampIn(dir)]
  const look = async () => [first.isOurs(), (await first.checkAsync()).isOurs]
  expect([first.write(250), await look()]).toEqual([0, [true, true]])
  expect([second.write(10), await look()]).toEqual([250, [false, false]])
  await second.remove()
  expect([existsSync(`${dir}/highwater.holder`), await look()]).toEqual([false, [false, false]])
})

test.each<[string, object | string, number]>([
  ['a process that has ended', { pid: NO_PID }, 0],
  ['another container or machine', { pid: NO_PID, host: 'other' }, 100],
  ['a holder with an endless lease', { leaseMs: 1e12 }, 2_000],
  ['a power cut', '', 250],
  ['damage', 'null', 250],
])('a stamp that is left by %s is replaced, after a bounded wait', (_, change, waitMs) => {
  const dir = temporaryFolder('stamp')
  const file = `${dir}/highwater.holder`
  stampIn(dir).write(100)
  const left = JSON.parse(readFileSync(file, 'utf8')) as object
  writeFileSync(file, typeof change === 'string' ? change : JSON.stringify({ ...left, ...change }))
  const stamp = stampIn(dir)
  expect([stamp.write(250), stamp.isOurs()]).toEqual([waitMs, true])
})
