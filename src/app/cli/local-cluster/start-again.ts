/**
 * How `start --again` asks the running `highwater start --nodes` process to start one of its nodes.
 * That process starts the node, so the node gets the settings of the first start, and stops when
 * that process stops.
 *
 * The two processes talk through files in the data directory. Files work on every system and need
 * no port. Whoever may write to that directory could change the nodes' data anyway. PID is the process
 * id of `start --again`.
 *
 *     again-NODE-PID.request   written by `start --again`; the cluster accepts it by removing it
 *     again-NODE-PID.answer    written by the cluster; `start --again` removes it
 */
import {
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { printErr } from '../output.ts'
import { quoteForShell } from '../secure/instructions.ts'

export interface RestartResult {
  readonly isStarted: boolean
  readonly text: string
}

/** The cluster answers within this time, also if the node still waits for its peers. */
export const ANSWER_MS_MAX = 30_000

const LOOK_MS = 200
const TAKE_MS_MAX = 5_000
const REQUEST = /^(again-(\d+)-\d+)\.request$/

/** The command that starts a node again, without the node's id at its end. */
export function againCommand(dataDir: string): string {
  // Neither cmd.exe nor PowerShell gives a backslash a meaning, and cmd.exe knows only double quotes.
  const onWindows = /^[\w:\\.-]+$/.test(dataDir) ? dataDir : `"${dataDir}"`
  const dir = process.platform === 'win32' ? onWindows : quoteForShell(dataDir)
  return `highwater start --data ${dir} --again`
}

/** Asks the cluster that runs in `dataDir`, and waits for its answer. */
export async function askToStart(dataDir: string, nodeId: number): Promise<RestartResult> {
  const refusal = (why: string): RestartResult => ({
    isStarted: false,
    text: `Cannot start node ${nodeId} again: ${why}`,
  })
  const noCluster = refusal(
    `no 'highwater start --nodes' is running with its data in ${dataDir}. Name its directory with --data, or start the whole cluster`,
  )
  if (!existsSync(join(dataDir, 'node-1'))) return noCluster
  const base = join(dataDir, `again-${nodeId}-${process.pid}`)
  const [request, answer] = [`${base}.request`, `${base}.answer`]
  remove(answer)
  writeFileSync(request, '')
  await until(() => !existsSync(request), TAKE_MS_MAX)
  // Only one side can remove the request, so a node is never started after this refusal.
  if (remove(request)) return noCluster
  if (!(await until(() => existsSync(answer), ANSWER_MS_MAX + TAKE_MS_MAX)))
    return refusal("the cluster's command took the request, but did not answer")
  const text = readFileSync(answer, 'utf8')
  remove(answer)
  return JSON.parse(text) as RestartResult
}

/** Answers requests until the returned function is called. */
export function serveRequests(
  dataDir: string,
  start: (nodeId: number) => Promise<RestartResult>,
): () => void {
  const answer = async (base: string, nodeId: number): Promise<void> => {
    const text = JSON.stringify(await start(nodeId))
    writeFileSync(`${base}.tmp`, text)
    renameSync(`${base}.tmp`, `${base}.answer`)
  }
  const look = async (): Promise<void> => {
    const taken = readdirSync(dataDir).flatMap((file) => {
      const [, name, nodeId] = REQUEST.exec(file) ?? []
      const isOurs = name !== undefined && remove(join(dataDir, file))
      return isOurs ? [answer(join(dataDir, name), Number(nodeId))] : []
    })
    await Promise.all(taken)
  }
  let lastProblem = ''
  // A full disk or a removed directory is no reason to end the nodes.
  const report = ({ message }: Error): void => {
    if (message !== lastProblem) printErr(`Cannot serve 'start --again': ${message}\n`)
    lastProblem = message
  }
  // Watching a directory does not work on every file system.
  const timer = setInterval(() => void look().catch(report), LOOK_MS)
  return () => clearInterval(timer)
}

/** False if there was no such file. */
function remove(path: string): boolean {
  try {
    unlinkSync(path)
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false
    throw error
  }
}

async function until(isSo: () => boolean, waitMs: number): Promise<boolean> {
  for (let waitedMs = 0; waitedMs < waitMs && !isSo(); waitedMs += LOOK_MS / 4)
    await sleep(LOOK_MS / 4)
  return isSo()
}
