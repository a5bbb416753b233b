/** The process that reads the inputs: it may crash or hang, and is then known by the last number that it wrote down. */
import { takeSteps } from '../steps.ts'
import { openSync, writeSync } from 'node:fs'
import { readCorpus, showContent } from './corpus.ts'
import { Inputs } from './inputs.ts'
import { failureOf, judge, shrink, watchBuffers } from './judge.ts'
import type { Target } from './target.ts'
import { targetOf } from './targets.ts'

export interface ChildTask {
  readonly targets: readonly string[]
  readonly seed: number
  readonly inputsPerTarget: number
  /** Where the child writes down the number of the input that it reads. */
  readonly progressPath: string
}

/** What the child says, as a line of JSON for each target. */
export interface ChildReport {
  readonly target: string
  readonly inputs: number
  readonly read: number
  readonly failure: Failure | null
}

interface Failure {
  readonly message: string
  /** The input, as a corpus writes it. */
  readonly content: string
}

/** Far more than any sound input of these sizes takes, and far less than a stalled event loop. */
const STEPS_MAX = 50_000_000
/** Counting is dear, so inputs are counted together, and one by one only if their sum is too high. */
const COUNTED_TOGETHER = 250
/** Foreign memory of codecs is freed only between turns of the event loop. */
const TURN_INPUTS = 64

const task = JSON.parse(process.argv[2] ?? '') as ChildTask
const progressFile = openSync(task.progressPath, 'w')
watchBuffers()
for (const name of task.targets) {
  process.stdout.write(`${JSON.stringify(await fuzzTarget(targetOf(name)))}\n`)
}

async function fuzzTarget(target: Target): Promise<ChildReport> {
  const inputs = new Inputs(target, task.seed)
  // An input that once took too long stands in the corpus.
  let uncounted = readCorpus(target.name).map(({ bytes }) => bytes)
  for (const input of uncounted) await failureOf(target, input)
  let failure: Failure | null = null
  let read = 0
  let index = 0
  while (index < task.inputsPerTarget && failure === null) {
    if (index % TURN_INPUTS === 0) await new Promise(setImmediate)
    writeSync(progressFile, String(index).padEnd(16), 0)
    const input = inputs.at(index++)
    try {
      if ((await judge(target, Buffer.from(input))) === 'read') read += 1
    } catch {
      failure = await shrunkFailure(target, input)
    }
    uncounted.push(input)
    if (index % COUNTED_TOGETHER !== 0 && index < task.inputsPerTarget) continue
    failure ??= await firstTooCostly(target, uncounted)
    uncounted = []
  }
  return { target: target.name, inputs: index, read, failure }
}

async function shrunkFailure(target: Target, input: Buffer): Promise<Failure | null> {
  const message = await failureOf(target, input)
  return message === null ? null : { message, content: showContent(await shrink(target, input)) }
}

/** `inputs` are those that were read since the steps were last taken. */
async function firstTooCostly(target: Target, inputs: readonly Buffer[]): Promise<Failure | null> {
  if ((await takeSteps()) <= STEPS_MAX) return null
  for (const input of inputs) {
    await failureOf(target, input)
    const steps = await takeSteps()
    if (steps <= STEPS_MAX) continue
    const message = `it took ${steps} steps for ${input.length} bytes, allowed are ${STEPS_MAX}`
    return { message, content: showContent(input) }
  }
  return null
}
