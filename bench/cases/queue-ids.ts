/** What it costs to ask for a job, and to start a worker, among many delayed jobs with own ids. */
import { HighwaterNode } from '../../test/harness/highwater.ts'
import { Child, projectRoot, runOk } from '../../test/harness/processes.ts'
import type { BenchOptions } from '../lib/options.ts'
import type { Table } from '../lib/table.ts'

const PATIENCE_MS = 600_000

/** Each role has a process of its own, and prints some columns of a row. */
const PROGRAM = `
import { openQueue } from 'highwater/queue'
const [brokers, role, from, to] = process.argv.slice(1)
const queue = await openQueue('reminders', { brokers })
const row = {}
async function time(name, count, call) {
  const times = []
  for (let index = 0; index < count; index++) {
    const startMs = performance.now()
    if (!(await call('r' + (to - 1 - index)))) throw new Error(name + ' has found no job')
    times.push(performance.now() - startMs)
  }
  row[name + ', ms'] = Number(times.sort((a, b) => a - b)[count >> 1].toPrecision(3))
}
const memory = (name) => (row[name + ', MB'] = Math.round(process.memoryUsage.rss() / 1e6))

if (role === 'add') {
  for (let next = Number(from); next < to; ) {
    const add = () => queue.add('x', { id: 'r' + next++, delayMs: 259_200_000 })
    await Promise.all(Array.from({ length: Math.min(2000, to - next) }, add))
  }
  await queue.add('x', { id: 'first of ' + to })
} else if (role === 'work') {
  await time('first job', 1, () => new Promise((resolve) => queue.work(resolve)))
  memory('worker')
} else {
  await time('first counts', 1, () => queue.counts())
  await time('counts', 21, () => queue.counts())
  memory('counting')
  await time('first get', 1, (id) => queue.get(id))
  await time('get', 51, (id) => queue.get(id))
  await time('cancel', 51, (id) => queue.cancel(id))
}
if (role === 'work') process.once('SIGTERM', () => queue.close())
else await queue.close()
console.log(JSON.stringify(row))`

export async function queueIdsCase(table: Table, { waitingJobs }: BenchOptions): Promise<void> {
  const node = await HighwaterNode.create({})
  await node.start()
  let added = 0
  for (const jobs of [100, 10, 1].map((part) => Math.ceil(waitingJobs / part))) {
    if (jobs < 100) continue
    const argsOf = (role: string) => [
      '--input-type=module',
      '-e',
      PROGRAM,
      node.bootstrap,
      role,
      `${added}`,
      `${jobs}`,
    ]
    const run = (role: string) =>
      runOk(process.execPath, argsOf(role), { cwd: projectRoot, timeoutMs: PATIENCE_MS })
    await run('add')
    const worker = new Child(process.execPath, argsOf('work'), { cwd: projectRoot })
    await worker.waitForOutput(/\}\n/, PATIENCE_MS)
    const [asked, worked] = [await run('ask'), worker].map(
      ({ stdout }) => JSON.parse(stdout) as Record<string, number>,
    )
    table.row({ jobs, ...asked, ...worked })
    await worker.stop()
    added = jobs
  }
  await node.stop()
}
