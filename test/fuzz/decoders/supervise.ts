/**
 * Mutated inputs for decoders, in a child process: no crash, no exception that the decoder does not declare, no hang, no more steps and memory than the input is
 * worth, and what is read is the same after it was written and read again.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Child, temporaryFolder } from '../../harness/processes.ts'
import type { ChildReport, ChildTask } from './child.ts'
import { showContent } from './corpus.ts'
import { Inputs } from './inputs.ts'
import { targetOf } from './targets.ts'

/** A child that stays so long at one input hangs. */
const HANG_MS = 120_000

type Task = Omit<ChildTask, 'progressPath'>

/** Calls `onReport` once for each target. After a crash or a hang another child goes on with the rest. */
export async function fuzzDecoders(
  task: Task,
  onReport: (report: ChildReport) => void,
): Promise<void> {
  for (let { targets } = task; targets.length > 0;) {
    targets = targets.slice(await fuzzInChild({ ...task, targets }, onReport))
  }
}

/** What is wrong, with the command that reads the input again; null: nothing. */
export function problemOf({ target, inputs, read, failure }: ChildReport): string | null {
  if (failure !== null) {
    const quoted = failure.content.replaceAll("'", `'\\''`)
    return `${failure.message}\nnode test/fuzz/decoders.ts --target ${target} --input '${quoted}'`
  }
  // A target that takes everything, or nothing, looks at nothing.
  return inputs >= 500 && (read === 0 || read === inputs) ? 'all inputs had the same fate' : null
}

/** Returns how many of the targets were dealt with. */
async function fuzzInChild(task: Task, onReport: (report: ChildReport) => void): Promise<number> {
  const progressPath = join(temporaryFolder('fuzz'), 'progress')
  writeFileSync(progressPath, '')
  const program = join(import.meta.dirname, 'child.ts')
  const args = ['--max-old-space-size=512', program, JSON.stringify({ ...task, progressPath })]
  const child = new Child(process.execPath, args, { env: { NODE_DISABLE_COMPILE_CACHE: '1' } })
  let doneCount = 0
  child.onLine((line) => {
    doneCount += 1
    onReport(JSON.parse(line) as ChildReport)
  })

  const indexNow = (): number => Number(readFileSync(progressPath, 'utf8'))
  let lastPlace = ''
  let end = 'the process ended'
  const watch = setInterval(() => {
    const place = `${doneCount} ${indexNow()}`
    if (place === lastPlace) {
      end = `no end after ${HANG_MS} ms`
      child.kill('SIGKILL')
    }
    lastPlace = place
  }, HANG_MS)
  const { code, signal } = await child.ended
  clearInterval(watch)

  const target = task.targets[doneCount]
  if (target === undefined) return doneCount
  const index = indexNow()
  const message = `${end} (${signal ?? code})\n${child.stderr.slice(-2000)}`
  const content = showContent(new Inputs(targetOf(target), task.seed).at(index))
  onReport({ target, inputs: index + 1, read: 0, failure: { message, content } })
  return doneCount + 1
}
