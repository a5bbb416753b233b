/**
 * A second fault comes while a node remembers that its volume has hung. librdkafka's writes, with
 * default settings, must go on soon after it, and nothing may be lost.
 *
 *     node test/soak/degraded-disk-twice.ts [--second death,hang,…] [--events]
 *
 * - `death`: two replicas, and `min.insync.replicas=1`. The follower's volume stalls for 4 s. Ten
 *   seconds later the leader is killed.
 * - `hang`: three replicas. A follower's volume hangs for 20 s. Soon after, the leader's hangs.
 * - `hang-beside-slow`: the same, but a flush still takes 500 ms on the follower's.
 * - `hang-beside-very-slow`: each operation does, so a flush takes 2 to 5 s. Three changes of the
 *   metadata wait for such a flush, one after the other.
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { present } from '#foundation/base'
import { describeQuorum } from '#client/admin'
import { installConfluentKafka } from '../clients/install.ts'
import { eventually } from '../harness/eventually.ts'
import { required } from '../harness/install.ts'
import { Child } from '../harness/processes.ts'
import { CLOUD_LIMITS } from '../harness/volume.ts'
import type { Write } from './degraded-disk-clients.ts'
import { choiceOf } from './flags.ts'
import type { Note } from './rounds.ts'
import { NODE_IDS, withVolumeCluster } from './volume-cluster.ts'
import type { VolumeCluster } from './volume-cluster.ts'

export const SECOND_FAULTS = ['death', 'hang', 'hang-beside-slow', 'hang-beside-very-slow'] as const

/** The latency of the follower's volume after its hang, and for how long writes may stop. */
const LIMITS = {
  death: { latencyMs: CLOUD_LIMITS.latencyMs, gapMsMax: 10_000 },
  hang: { latencyMs: CLOUD_LIMITS.latencyMs, gapMsMax: 10_000 },
  'hang-beside-slow': { latencyMs: 125, gapMsMax: 10_000 },
  'hang-beside-very-slow': { latencyMs: 500, gapMsMax: 25_000 },
}

/** `degraded-disk-load.py` writes to these. */
const TOPICS = ['librdkafka', 'librdkafka-flushed']
const WATCH_MS = 30_000
const PATIENCE_MS = 120_000

interface Options {
  readonly second: (typeof SECOND_FAULTS)[number]
  readonly notesEvents?: boolean
}

export async function degradedDiskTwice(
  { second, notesEvents }: Options,
  note: Note,
): Promise<void> {
  const [python = ''] = await required(installConfluentKafka())
  await withVolumeCluster({ limits: CLOUD_LIMITS }, async (scene) => {
    const { cluster, client } = scene
    // The worst case: the second fault hits the active controller.
    const { leaderId: leader } = await describeQuorum(client)
    const [follower = 0, third = 0] = NODE_IDS.filter((id) => id !== leader)
    const replicas = second === 'death' ? [leader, follower] : [leader, follower, third]
    for (const topic of TOPICS) {
      const configs = {
        'flush.before.ack': String(topic.endsWith('-flushed')),
        'min.insync.replicas': String(replicas.length - 1),
      }
      await client.createTopic(topic, { assignments: [replicas], configs })
    }
    const script = join(import.meta.dirname, 'degraded-disk-load.py')
    const load = new Child(python, [script, cluster.bootstrap, '600'])
    try {
      const writes = writesOf(load)
      await whenAllWrite(writes)
      const startMs = Date.now()
      const faultMs = await playFaults(scene, second, leader, follower)
      const gapsMs = [...writes.values()].map((it) => longestGapMs(it, faultMs))
      const gaps = TOPICS.map((topic, index) => `${topic} ${gapsMs[index]} ms`).join(', ')
      await note(`${second}, ${faultMs - startMs} ms after the first fault. Longest gaps: ${gaps}`)
      const { gapMsMax } = LIMITS[second]
      const isLate = Math.max(...gapsMs) > gapMsMax
      if (isLate || notesEvents === true)
        await note(cluster.eventsBetween(startMs, Date.now()).join('\n'))
      await whenAllWrite(writes)
      await load.stop(2_000)
      for (const [topic, acknowledged] of writes) {
        const stored = new Set((await client.read(topic)).map(Number))
        const lost = acknowledged.find(({ number }) => !stored.has(number))
        if (lost !== undefined) throw new Error(`Write ${lost.number} of ${topic} is missing`)
      }
      if (isLate) throw new Error(`Writes stopped for over ${gapMsMax} ms: ${gaps}`)
    } finally {
      await load.stop(2_000)
    }
  })
}

/** Returns when the second fault began. The volumes are well again by then. */
async function playFaults(
  { cluster, volumes }: VolumeCluster,
  second: Options['second'],
  leader: number,
  follower: number,
): Promise<number> {
  const volumeOf = (id: number) => present(volumes[id - 1], 'Each node has a volume')
  const [hangMs, pauseMs] = second === 'death' ? [4_000, 10_000] : [20_000, 5_000]
  volumeOf(follower).hang(hangMs)
  await sleep(hangMs)
  volumeOf(follower).limit({ ...CLOUD_LIMITS, latencyMs: LIMITS[second].latencyMs })
  await sleep(pauseMs)
  if (!cluster.node(follower).child.stderr.includes('disk.aside'))
    throw new Error(`Node ${follower} has not stepped aside for the first fault`)

  const faultMs = Date.now()
  if (second === 'death') await cluster.node(leader).kill()
  else volumeOf(leader).hang(WATCH_MS)
  await sleep(WATCH_MS)
  volumeOf(follower).limit(CLOUD_LIMITS)
  return faultMs
}

/** The acknowledged writes by topic, which grow while the load runs. */
function writesOf(load: Child): ReadonlyMap<string, readonly Write[]> {
  const writes = new Map(TOPICS.map((topic): [string, Write[]] => [topic, []]))
  load.onLine((line) => {
    const [topic = '', ...figures] = line.split(' ')
    const [number = NaN, startMs = NaN, endMs = NaN] = figures.map(Number)
    writes.get(topic)?.push({ number, startMs, endMs })
  })
  return writes
}

async function whenAllWrite(writes: ReadonlyMap<string, readonly Write[]>): Promise<void> {
  const sinceMs = Date.now()
  const check = async (): Promise<true | undefined> =>
    [...writes.values()].every((it) => (it.at(-1)?.startMs ?? 0) >= sinceMs) ? true : undefined
  await eventually('a write to each topic', check, PATIENCE_MS)
}

/** The longest time without an acknowledgement while the second fault lasts. */
function longestGapMs(writes: readonly Write[], faultMs: number): number {
  const sinceFaultMs = writes.map(({ endMs }) => endMs - faultMs)
  const endsMs = [...sinceFaultMs.filter((it) => it > 0 && it < WATCH_MS), WATCH_MS]
  return Math.max(...endsMs.map((endMs, index) => endMs - (endsMs[index - 1] ?? 0)))
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      second: { type: 'string', default: SECOND_FAULTS.join() },
      events: { type: 'boolean', default: false },
    },
  })
  for (const name of values.second.split(',')) {
    const second = choiceOf('second', name, SECOND_FAULTS)
    await degradedDiskTwice({ second, notesEvents: values.events }, console.log).catch(
      (error: unknown) => {
        console.error(error)
        process.exitCode = 1
      },
    )
  }
}
