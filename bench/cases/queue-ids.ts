/**
 * What it costs to ask for a job, and to start a worker, among many delayed jobs with custom job
 * ids.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { HighwaterNode } from '../../test/harness/highwater.ts'
import { Child, freePorts, projectRoot, runOk } from '../../test/harness/processes.ts'
import { residentBytesOf } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import type { Table } from '../lib/table.ts'

/** Sources would add the compiler to the console's memory. */
const BUILT_MAIN = join(projectRoot, 'dist', 'cli', 'main.js')
const PATIENCE_MS = 600_000
/** A worker that has replayed the log waits for another's snapshot before it stores its own. */
const SNAPSHOT_WAIT_MS = 30_000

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
} else if (role === 'next') {
  await queue.add('x', { id: 'second of ' + to })
  await time('next worker', 1, () => new Promise((resolve) => queue.work(resolve)))
  memory('next worker')
} else if (role === 'count') {
  await time('counts without worker', 1, () => queue.counts())
  memory('without worker')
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

/** Three lists at once, and the most that the node grows meanwhile. */
async function listInConsole({ child }: HighwaterNode, port: number) {
  const residentMb = () => residentBytesOf([child.pid]) / 1e6
  const [beforeMb, startMs] = [residentMb(), performance.now()]
  let peakMb = beforeMb
  const timer = setInterval(() => (peakMb = Math.max(peakMb, residentMb())), 50)
  const list = async (): Promise<void> => {
    const response = await fetch(`http://127.0.0.1:${port}/console/messages/jobs`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json', Origin: `http://127.0.0.1:${port}` },
      body: JSON.stringify({ queue: 'reminders', state: 'delayed', search: '', limit: 50 }),
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`The console lists no jobs: ${text}`)
  }
  await Promise.all([list(), list(), list()]).finally(() => clearInterval(timer))
  return {
    'console, ms': Math.round(performance.now() - startMs),
    'console, MB': Math.round(peakMb - beforeMb),
  }
}

export async function queueIdsCase(table: Table, { waitingJobs }: BenchOptions): Promise<void> {
  const [port = 0] = await freePorts(1)
  const node = await HighwaterNode.create({ settings: { 'http.listener': `127.0.0.1:${port}` } })
  await node.start(BUILT_MAIN)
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
    const counter = await run('count')
    const worker = new Child(process.execPath, argsOf('work'), { cwd: projectRoot })
    await worker.waitForOutput(/\}\n/, PATIENCE_MS)
    const [counted, asked, worked] = [counter, await run('ask'), worker].map(
      ({ stdout }) => JSON.parse(stdout) as Record<string, number>,
    )
    await sleep(jobs >= 100_000 ? SNAPSHOT_WAIT_MS : 0)
    await worker.stop()
    const next = JSON.parse((await run('next')).stdout) as Record<string, number>
    // A new process, whose console has not run yet.
    await node.stop()
    await node.start(BUILT_MAIN)
    table.row({
      jobs,
      ...counted,
      ...asked,
      ...worked,
      ...next,
      ...(await listInConsole(node, port)),
    })
    added = jobs
  }
  await node.stop()
}
