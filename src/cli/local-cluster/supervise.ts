import { spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { createInterface } from 'node:readline'
import { printErr, printOut } from '../output.ts'
import { bootstrapOf } from './plan.ts'
import type { LocalNode } from './plan.ts'

interface Logging {
  readonly format: 'json' | 'text'
  /** The values of `--log-level`. */
  readonly levels: readonly string[]
}

interface NodeProcess {
  readonly node: LocalNode
  readonly child: ChildProcess
  readonly ready: Promise<boolean>
  readonly gone: Promise<void>
}

/**
 * Runs each node in a process of its own until `stopped` resolves. A node that dies is reported,
 * and the others go on; one that cannot start ends the whole attempt.
 *
 * A node stops when its stdin closes. On Windows any signal would kill it, and on every system the
 * pipe also closes when this process is killed, so no node is left behind.
 *
 * @param extra more `key=value` for every node; they win
 * @returns the exit code: 0, or 1 when a node could not start or none was left
 */
export async function superviseLocalCluster(
  nodes: readonly LocalNode[],
  extra: readonly string[],
  logging: Logging,
  stopped: Promise<unknown>,
): Promise<number> {
  let isStopping = false
  let isReady = false
  const others = (): boolean =>
    isReady && !isStopping && processes.some(({ child }) => isRunning(child))
  const processes = nodes.map((node) => startNode(node, extra, logging, others))
  for (const { node, child } of processes) {
    const where = `Kafka port ${node.kafkaPort}, HTTP port ${node.httpPort}`
    printOut(`Starting node ${node.id}: ${where}, process ${child.pid}\n`)
  }
  const stop = (): void => {
    isStopping = true
    for (const { child } of processes) child.stdin?.destroy()
  }
  void stopped.then(stop)
  const failed = await firstToFail(processes)
  const wasStopped = isStopping
  if (failed === null) {
    isReady = true
    printOut(`Highwater is ready: bootstrap.servers=${bootstrapOf(nodes)}\n`)
  } else if (!wasStopped) {
    // Those that are left may be too few to elect a controller, and would wait for ever.
    printErr(`Cannot start the cluster: node ${failed.id} could not start\n`)
    stop()
  }
  await Promise.all(processes.map(({ gone }) => gone))
  return isStopping && (failed === null || wasStopped) ? 0 : 1
}

/** Null once all are ready. */
function firstToFail(processes: readonly NodeProcess[]): Promise<LocalNode | null> {
  return new Promise((resolve) => {
    const all = processes.map(async ({ node, ready }) => {
      if (!(await ready)) resolve(node)
    })
    void Promise.all(all).then(() => resolve(null))
  })
}

function startNode(
  node: LocalNode,
  extra: readonly string[],
  { format, levels }: Logging,
  othersGoOn: () => boolean,
): NodeProcess {
  const settings = [...node.properties].map(([key, value]) => `${key}=${value}`)
  const args = [...settings, ...extra].flatMap((setting) => ['--set', setting])
  args.push(...levels.flatMap((level) => ['--log-level', level]))
  args.push('--log-format', format, '--stop-with-stdin')
  const entry = process.argv[1] as string
  const child = spawn(process.execPath, [...process.execArgv, entry, 'start', ...args], {
    stdio: 'pipe',
  })
  const name = `node ${node.id}`
  const gone = new Promise<void>((resolve) => {
    child.once('exit', (code, signal) => {
      const how = signal === null ? `exit code ${code}` : signal
      const others = othersGoOn() ? '; the others go on' : ''
      printErr(`[${name}] stopped: ${how}${others}\n`)
      resolve()
    })
  })
  const ready = new Promise<boolean>((resolve) => {
    onLines(child.stdout, (line) => {
      printOut(`[${name}] ${line}\n`)
      if (line.includes('is ready')) resolve(true)
    })
    void gone.then(() => resolve(false))
  })
  onLines(child.stderr, (line) => {
    // While the cluster starts or stops, routine lines would bury the addresses. A JSON log
    // keeps them all, and so does one whose levels the user has chosen.
    const isRoutine = levels.length === 0 && !othersGoOn() && /^\S+ INFO /.test(line)
    if (!isRoutine) printErr(`[${name}] ${line}\n`)
  })
  return { node, child, ready, gone }
}

function isRunning({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null
}

function onLines(input: NodeJS.ReadableStream | null, onLine: (line: string) => void): void {
  if (input !== null) createInterface({ input }).on('line', onLine)
}
