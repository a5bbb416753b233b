import { spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { createInterface } from 'node:readline'
import { nodeClock, within } from '#foundation/io'
import { printErr, printOut } from '../output.ts'
import { bootstrapOf } from './plan.ts'
import type { LocalNode } from './plan.ts'
import { againCommand, ANSWER_MS_MAX, serveRequests } from './start-again.ts'
import type { RestartResult } from './start-again.ts'

interface Logging {
  readonly format: 'json' | 'text'
  /** The values of `--log-level`. */
  readonly levels: readonly string[]
}

/** What every start of a node is given. */
interface Launch {
  readonly dataDir: string
  /** More `key=value` for every node; they win. */
  readonly extra: readonly string[]
  readonly logging: Logging
}

interface NodeProcess {
  readonly node: LocalNode
  readonly child: ChildProcess
  readonly ready: Promise<boolean>
  readonly gone: Promise<void>
}

/**
 * Runs each node in a process of its own until `stopped` resolves. A node that dies is reported,
 * and the other nodes keep running; `start --again` restarts the dead node. If a node fails at its
 * first start, the whole cluster is stopped.
 *
 * A node stops when its stdin closes. On Windows any signal would kill it, and on every system the
 * pipe also closes when this process is killed, so no node is left behind.
 *
 * @returns the exit code: 0, or 1 when a node could not start or none was left
 */
export async function superviseLocalCluster(
  nodes: readonly LocalNode[],
  launch: Launch,
  stopped: Promise<unknown>,
): Promise<number> {
  let isStopping = false
  let isReady = false
  const others = (): boolean =>
    isReady && !isStopping && processes.some(({ child }) => isRunning(child))
  const processes = nodes.map((node) => startNode(node, launch, others))
  const startAgain = async (id: number): Promise<RestartResult> => {
    const index = nodes.findIndex((node) => node.id === id)
    const last = processes[index]
    if (last === undefined) return refusal(id, `the cluster has the nodes 1 to ${nodes.length}`)
    if (isRunning(last.child)) return refusal(id, `it is running, as process ${last.child.pid}`)
    if (!others()) return refusal(id, 'the cluster is stopping')
    return outcomeOf((processes[index] = startNode(last.node, launch, others)))
  }
  let stopServing = (): void => {}
  const stop = (): void => {
    isStopping = true
    for (const { child } of processes) child.stdin?.destroy()
  }
  void stopped.then(stop)
  const failed = await firstToFail(processes)
  const wasStopped = isStopping
  if (failed === null) {
    isReady = true
    stopServing = serveRequests(launch.dataDir, startAgain)
    printOut(`Highwater is ready: bootstrap.servers=${bootstrapOf(nodes)}\n`)
  } else if (!wasStopped) {
    // Those that are left may be too few to elect a controller, and would wait for ever.
    printErr(`Cannot start the cluster: node ${failed.id} could not start\n`)
    stop()
  }
  // A node that was started again has taken its place in the list meanwhile.
  do await Promise.all(processes.map(({ gone }) => gone))
  while (processes.some(({ child }) => isRunning(child)))
  stopServing()
  return isStopping && (failed === null || wasStopped) ? 0 : 1
}

function refusal(id: number, why: string): RestartResult {
  return { isStarted: false, text: `Cannot start node ${id} again: ${why}` }
}

async function outcomeOf({ node, child, ready }: NodeProcess): Promise<RestartResult> {
  const isReady = await within(nodeClock, ANSWER_MS_MAX, ready)
  if (isReady === false)
    return refusal(node.id, "it stopped at once. The output of 'start --nodes' says why")
  const state = isReady ? 'is ready again' : 'runs again, but is not ready yet'
  return { isStarted: true, text: `Node ${node.id} ${state}: process ${child.pid}` }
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
  { dataDir, extra, logging: { format, levels } }: Launch,
  othersGoOn: () => boolean,
): NodeProcess {
  const settings = [...node.properties].map(([key, value]) => `${key}=${value}`)
  const args = [...settings, ...extra, ...node.overrides].flatMap((setting) => ['--set', setting])
  args.push(...levels.flatMap((level) => ['--log-level', level]))
  args.push('--log-format', format, '--stop-with-stdin')
  const entry = process.argv[1] as string
  const again = againCommand(dataDir)
  const child = spawn(process.execPath, [...process.execArgv, entry, 'start', ...args], {
    stdio: 'pipe',
    env: { ...process.env, HIGHWATER_START_AGAIN: again },
  })
  const where = `Kafka port ${node.kafkaPort}, HTTP port ${node.httpPort}`
  printOut(`Starting node ${node.id}: ${where}, process ${child.pid}\n`)
  const name = `node ${node.id}`
  const gone = new Promise<void>((resolve) => {
    child.once('exit', (code, signal) => {
      const how = signal === null ? `exit code ${code}` : signal
      const others = othersGoOn() ? '; the others go on' : ''
      printErr(`[${name}] stopped: ${how}${others}\n`)
      if (others !== '') printErr(`To start ${name} again: ${again} ${node.id}\n`)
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
