/**
 * A process of `replicated-log.ts`: a copy of the registers, and callers that write and
 * read them. It notes each call and each answer in a file, which outlives its `kill -9`.
 *
 * It prints a line for each ten answers, and names the log's leader for each line on stdin. On SIGTERM
 * it reads all registers, and closes.
 *
 *     node test/soak/replicated-log-copy.ts '{"brokers": …}'
 */
import { openSync, writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

import { present } from '#foundation/base'
import { findLeaders } from '#client'
import { LogError } from '#libraries/replicated-log/package'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import type { Entry } from './replicated-log-history.ts'
import { checkExpected, SUBJECTS } from './replicated-log-registers.ts'
import type { RegisterOptions } from './replicated-log-registers.ts'

export interface CopyOptions extends RegisterOptions {
  readonly subject: keyof typeof SUBJECTS
  /** Unique in the run. */
  readonly name: string
  readonly file: string
  readonly callers: number
  /** The mean pause between two calls of a caller. */
  readonly pauseMs: number
}

/** All copies use the same few keys, and move on after so many writes. That keeps Porcupine's search short. */
const KEYS_AT_ONCE = 16
const WRITES_PER_KEY = 100
const PATIENCE_MS = 180_000

const options = JSON.parse(process.argv[2] ?? '') as CopyOptions
const { subject, brokers, log, name, file, callers, pauseMs } = options
const history = openSync(file, 'a')
let callCount = 0
let answerCount = 0
let isStopping = false

const registers = await eventually('the log to open', () => SUBJECTS[subject](options), PATIENCE_MS)
const client = new TestClient(brokers)
const questions = createInterface(process.stdin).on('line', () => void nameLeader())
process.once('SIGTERM', () => (isStopping = true))
console.log('open')
await Promise.all(Array.from({ length: callers }, keepCalling))
const allKeys = Array.from({ length: firstKey() + KEYS_AT_ONCE }, (_, key) => key)
await eventually('the last read', () => read(allKeys).then(() => true), PATIENCE_MS)
questions.close()
await Promise.all([registers.close(), client.end()])

async function keepCalling(): Promise<void> {
  for (;;) {
    await sleep(2 * Math.random() * pauseMs)
    if (isStopping) return
    const key = firstKey() + Math.floor(Math.random() * KEYS_AT_ONCE)
    await (Math.random() < 0.5 ? write(key) : read([key])).catch(checkExpected)
  }
}

function firstKey(): number {
  return KEYS_AT_ONCE * Math.floor(registers.writeCount() / (KEYS_AT_ONCE * WRITES_PER_KEY))
}

async function write(key: number): Promise<void> {
  const id = `${name}.${callCount++}`
  note({ id, key, value: id, callUs: nowUs() })
  try {
    const seen = await registers.write(key, id)
    note({ id, returnUs: nowUs(), seen })
  } catch (error) {
    if (error instanceof LogError && !error.mayBeStored) note({ id, isRefused: true })
    throw error
  }
}

async function read(keys: readonly number[]): Promise<void> {
  const callUs = nowUs()
  const seen = await registers.read(keys)
  const returnUs = nowUs()
  for (const [index, key] of keys.entries()) {
    note({
      id: `${name}.${callCount++}`,
      key,
      value: '',
      callUs,
      returnUs,
      seen: present(seen[index], 'Each key has a register'),
    })
  }
}

function note(entry: Entry): void {
  writeSync(history, `${JSON.stringify(entry)}\n`)
  if (entry.seen !== undefined && ++answerCount % 10 === 0) console.log('ten answers')
}

/** All processes of a machine share this clock. */
function nowUs(): number {
  return Number(process.hrtime.bigint() / 1_000n)
}

async function nameLeader(): Promise<void> {
  const leaders = await findLeaders(client, [log]).catch(() => new Map())
  console.log(`leader ${[...leaders.values()].join()}`)
}
