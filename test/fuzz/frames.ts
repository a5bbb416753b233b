/**
 * The mutated frames of `frames.test.ts`, ten million of them. It also judges times, so it needs a quiet machine: no stall above 50 ms, and no wait of the
 * well-behaved client above 5 s.
 *
 *     node test/fuzz/frames.ts [--frames 10000000] [--seed N] [--attackers 12]
 */
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { fuzz } from './fuzz.ts'

const STALL_MS_MAX = 50
const WAIT_MS_MAX = 5_000

const { values } = parseArgs({
  options: {
    frames: { type: 'string', default: '10000000' },
    seed: { type: 'string', default: String(randomInt(1, 1_000_000)) },
    attackers: { type: 'string', default: '12' },
    'requests-per-version': { type: 'string', default: '12' },
    'heavy-every': { type: 'string', default: '20000' },
  },
})

console.log(`seed ${values.seed}`)
const { problems, longestStallMs, longestWaitMs } = await fuzz({
  frames: Number(values.frames),
  framesPerReport: 200_000,
  seed: Number(values.seed),
  attackers: Number(values.attackers),
  requestsPerVersion: Number(values['requests-per-version']),
  heavyEvery: Number(values['heavy-every']),
  countsSteps: false,
  isMemoryJudged: true,
  note: console.log,
})
const all = [...problems]
if (longestStallMs > STALL_MS_MAX)
  all.push(`the loop stood still for ${longestStallMs.toFixed(0)} ms`)
if (longestWaitMs > WAIT_MS_MAX) all.push(`the good client waited ${longestWaitMs.toFixed(0)} ms`)
for (const problem of all) console.error(`FAILED ${problem}`)
if (all.length > 0) process.exitCode = 1
