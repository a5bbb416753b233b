/** A state machine's snapshot beside `JSON.stringify`: its CPU time, and its longest pause. */
import { openStateMachine } from '#libraries/embedded-log'
import { temporaryFolder } from '../../test/harness/processes.ts'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import { ratioText } from '../lib/ratio.ts'
import { inTurns } from '../lib/rounds.ts'
import type { Table } from '../lib/table.ts'

const USERS_PER_MB = 10_700

export async function snapshotCase(table: Table, { rounds }: BenchOptions): Promise<void> {
  for (const megabytes of [10, 100]) {
    const machine = await openStateMachine(temporaryFolder('bench'), {
      initial: () => ({ users: {} as Record<string, object> }),
      apply({ users }, count: number) {
        for (let n = 0; n < count; n++)
          users[`user-${n}`] = { name: `Name ${n}`, mail: `u${n}@example.com`, n, tags: ['a', 'b'] }
      },
    })
    await machine.commit(megabytes * USERS_PER_MB)
    const ways = [
      () => machine.commit(1).then(() => machine.snapshot()),
      () => Buffer.from(JSON.stringify(machine.state)),
    ]
    for (const warmUp of ways) await warmUp()
    const [ours = [], plain = []] = (await inTurns(ways, rounds, costOf)).values()
    const plainMs = plain.map(({ cpuMs }) => cpuMs)
    table.row({
      case: `snapshot of ${megabytes} MB`,
      'JSON.stringify, ms': median(plainMs).toFixed(0),
      'ratio of CPU': ratioText(
        ours.map(({ cpuMs }) => cpuMs),
        plainMs,
      ),
      'ratio of the longest pause': ratioText(
        ours.map(({ pauseMs }) => pauseMs),
        plainMs,
      ),
    })
    await machine.close()
  }
}

/** Both are CPU time of the event loop's thread. */
async function costOf(work: () => unknown): Promise<{ cpuMs: number; pauseMs: number }> {
  const startMs = spentMs()
  let [lastMs, pauseMs] = [startMs, 0]
  const look = (): void => {
    const nowMs = spentMs()
    pauseMs = Math.max(pauseMs, nowMs - lastMs)
    lastMs = nowMs
  }
  const timer = setInterval(look, 1)
  await work()
  look()
  clearInterval(timer)
  return { cpuMs: lastMs - startMs, pauseMs }
}

function spentMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1000
}
