/**
 * Power cuts of `highwater/log` on a real file system, while a program commits. After each cut this
 * version opens the log: every acknowledged record must be there, and no record may be altered.
 *
 *     node test/soak/power-cut-embedded.ts [--rounds 200] [--writer COMMIT] [--seed N]
 *
 * With `--writer`, an earlier commit of Highwater writes, so that its journals are replayed.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { openLog } from '#libraries/embedded-log'
import { installCommit } from '../deploy/earlier-version.ts'
import { required } from '../harness/install.ts'
import { PoweredDisks } from '../harness/powered-disks.ts'
import { Child, projectRoot } from '../harness/processes.ts'
import { randomNumbers } from '../harness/random.ts'
import { valueAt } from './embedded-writer.ts'
import { countOf, numberFlag } from './flags.ts'
import { needPoweredDisks } from './needs.ts'
import type { Note } from './rounds.ts'

export interface EmbeddedPowerCutOptions {
  readonly rounds: number
  readonly seed: number
  /** The commit of Highwater that writes. Default: this checkout. */
  readonly writer?: string | undefined
}

const WRITER = join(import.meta.dirname, 'embedded-writer.ts')
const DISK_MIB = 96
/** The writer has a journal after this many acknowledgements at most. The cut comes later. */
const EARLY_OUTPUT = /(\d+\n){300}/
const LIFE_MS_MAX = 400
const START_MS_MAX = 120_000
/** The rounds take these in turn: how many commits are in flight, and the writer's mode. */
const MODES = [
  ['1', 'default'],
  ['1', 'blocking'],
  ['32', 'truncating'],
  ['16', 'default'],
  ['16', 'blocking'],
] as const

export async function embeddedPowerCut(
  { rounds, seed, writer }: EmbeddedPowerCutOptions,
  note: Note,
): Promise<void> {
  await needPoweredDisks()
  const library = await libraryOf(writer)
  const random = randomNumbers(seed)
  const disks = await PoweredDisks.create(['data'], { sizeMib: DISK_MIB, random })
  const folder = join(disks.folders[0] ?? '', 'log')
  let [end, replays] = [0, 0]
  try {
    for (let round = 0; round < rounds; round++) {
      const mode = MODES[round % MODES.length] ?? []
      const child = new Child(process.execPath, [WRITER, library, folder, ...mode])
      try {
        await child.waitForOutput(EARLY_OUTPUT, START_MS_MAX)
        await sleep(random() * LIFE_MS_MAX)
        await disks.cut()
      } finally {
        child.kill('SIGKILL')
        await child.ended
      }
      await disks.restore()
      const found = await check(folder, Number(child.stdout.trimEnd().split('\n').at(-1)))
      end = found.end
      if (found.wasReplayed) replays += 1
    }
  } finally {
    await disks.close()
  }
  await note(`${rounds} rounds, ${end} records, ${replays} replays of a journal`)
}

async function libraryOf(commit: string | undefined): Promise<string> {
  if (commit === undefined) return join(projectRoot, 'src', 'libraries', 'embedded-log', 'index.ts')
  const [main = ''] = await required(installCommit(commit))
  return join(main, '..', '..', 'log', 'embedded', 'index.ts')
}

/** Reads the whole log, and then deletes its records, so that the disk does not fill up. */
async function check(
  folder: string,
  acknowledgedEnd: number,
): Promise<{ end: number; wasReplayed: boolean }> {
  const events: string[] = []
  await using log = await openLog(folder, { onEvent: ({ event }) => void events.push(event) })
  assert(log.end >= acknowledgedEnd, `the log ends at ${log.end}, not at ${acknowledgedEnd}`)
  let next = log.start
  for await (const { offset, value } of log.iterate()) {
    assert(offset === next && value?.toString() === valueAt(offset), `record ${next} is wrong`)
    next += 1
  }
  assert.equal(next, log.end)
  assert(!events.includes('log.journal.damaged'), 'a flushed frame of the journal is damaged')
  await log.truncateBefore(log.end)
  return { end: log.end, wasReplayed: events.includes('log.journal.replayed') }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      rounds: numberFlag(200),
      seed: numberFlag(Date.now() % 1_000_000),
      writer: { type: 'string' },
    },
  })
  const counts = { rounds: values.rounds, seed: values.seed }
  console.log(`seed ${values.seed}`)
  await embeddedPowerCut(
    { rounds: countOf(counts, 'rounds'), seed: countOf(counts, 'seed', 0), writer: values.writer },
    console.log,
  )
}
