/** From `import` to the first finished job of an embedded node, and what that adds to the process. */
import { Child, projectRoot, runOk, temporaryFolder } from '../../test/harness/processes.ts'
import { median } from '../lib/figures.ts'
import type { BenchOptions } from '../lib/options.ts'
import type { Table } from '../lib/table.ts'

const AIM_MS = 1000
const PATIENCE_MS = 60_000

/** Prints the columns of a row. The times count from before the first import. */
const PROGRAM = `
const [data, mode] = process.argv.slice(1)
const [startMs, cpu, rss] = [performance.now(), process.cpuUsage(), process.memoryUsage.rss()]
const row = {}
const time = (name) => (row[name + ', ms'] = performance.now() - startMs)
const memory = (name) => (row[name + ', MB'] = (process.memoryUsage.rss() - rss) / 1e6)

const { startNode } = await import('highwater/node')
const node = await startNode({ data, ...(mode !== 'alone' && { shared: true }) })
time('node')
memory('added by the node')
const { openQueue } = await import('highwater/queue')
const queue = await openQueue('mails', { brokers: node.addresses })
time('queue open')
const handled = new Promise((resolve) => queue.work(resolve))
await queue.add({ to: 'user@example.com' })
time('added')
await handled
time('job done')
const { user, system } = process.cpuUsage(cpu)
row['CPU, ms'] = (user + system) / 1000
memory('added in all')
await queue.close()
console.log(JSON.stringify(row))
if (mode === 'stays') process.once('SIGTERM', () => node.close())
else await node.close()`

type Row = Readonly<Record<string, number>>

const argsOf = (data: string, mode: string) => ['--input-type=module', '-e', PROGRAM, data, mode]
/** A user has no compile cache unless they ask for one. */
const env = { NODE_COMPILE_CACHE: undefined }

export async function firstJobCase(table: Table, { against, rounds }: BenchOptions): Promise<void> {
  const measure = async (name: string, data: () => string, mode: string, cwd = projectRoot) => {
    const rows: Row[] = []
    for (let round = 0; round < rounds; round++) {
      const { stdout } = await runOk(process.execPath, argsOf(data(), mode), { cwd, env })
      rows.push(JSON.parse(stdout) as Row)
    }
    const columns = Object.keys(rows[0] ?? {}).map((column): [string, number] => [
      column,
      Math.round(median(rows.map((row) => row[column] ?? NaN))),
    ])
    table.row({ case: name, ...Object.fromEntries(columns), 'aim, ms': AIM_MS })
  }
  const newDirectory = (): string => temporaryFolder('first-job')
  await measure('a new directory', newDirectory, 'alone')
  for (const cwd of against) await measure(`the same, ${cwd}`, newDirectory, 'alone', cwd)
  await measure('a new directory, shared', newDirectory, 'shared')

  const used = newDirectory()
  const host = new Child(process.execPath, argsOf(used, 'stays'), { cwd: projectRoot, env })
  await host.waitForOutput(/\n/, PATIENCE_MS)
  await measure('a guest of a shared node', () => used, 'shared')
  await host.stop()
  await measure('a used directory', () => used, 'alone')
}
