/**
 * A node one of whose log dirs lies on a device that stops for a while, again and again, under load: how long its loop stood still, and what went on meanwhile.
 * Nothing acknowledged may be lost, and writing goes on afterwards. The device is a real one for the kernel: a loop device whose backing file system is frozen.
 *
 *     node test/soak/stopped-disk.ts [--rounds 10] [--stop-ms 2000] [--flush-before-ack true|false] [--alone]
 *
 * `--alone`: the stopped device holds everything, the metadata log as well.
 */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { connectTo } from '../harness/client.ts'
import type { WatchReport } from '../fuzz/watch-loop.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { Metrics } from '../harness/metrics.ts'
import { NumberedRecords } from '../harness/numbered-records.ts'
import { PoweredDisks } from '../harness/powered-disks.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'
import { eventually } from '../harness/eventually.ts'
import { choiceOf, countOf, numberFlag } from './flags.ts'
import { needPoweredDisks } from './needs.ts'
import type { Note } from './rounds.ts'

export interface StoppedDiskOptions {
  readonly rounds: number
  readonly stopMs: number
  readonly flushesBeforeAck: boolean
  /** The stopped device holds everything, the metadata log as well. */
  readonly isAlone: boolean
}

const TOPIC = 'stopped'
const PARTITIONS = [0, 1, 2, 3]
const DISK_MIB = 512
/** Between two rounds: the device must have caught up. */
const REST_MS = 1500
/** What the loop may stand still, by the node's own fault. */
const STALL_MS_MAX = 50

/** One kind of request, asked again and again. */
interface Work {
  readonly name: string
  readonly latenciesMs: number[]
}

class Run {
  readonly #works: Work[] = []
  readonly #ends: Promise<void>[] = []
  #isOver = false

  /** Begins to ask; ends when the run does. */
  repeat(name: string, pauseMs: number, ask: () => Promise<unknown>): void {
    const work: Work = { name, latenciesMs: [] }
    this.#works.push(work)
    const loop = async (): Promise<void> => {
      while (!this.#isOver) {
        const startedMs = performance.now()
        await ask()
        work.latenciesMs.push(performance.now() - startedMs)
        await sleep(pauseMs)
      }
    }
    this.#ends.push(loop())
  }

  /** What was answered since the last call: how often, and the slowest, by name. */
  figures(): string {
    const parts = this.#works.map(({ name, latenciesMs }) => {
      const answers = latenciesMs.splice(0)
      return `${name} ${answers.length} (${Math.max(0, ...answers).toFixed(0)} ms)`
    })
    return parts.join(', ')
  }

  async end(): Promise<void> {
    this.#isOver = true
    await Promise.all(this.#ends)
  }
}

async function reportOf(node: HighwaterNode, file: string, number: number): Promise<WatchReport> {
  process.kill(node.child.pid, 'SIGUSR2')
  const line = await eventually('a report of the loop', () => {
    if (!existsSync(file)) return undefined
    return readFileSync(file, 'utf8').split('\n').slice(0, -1)[number]
  })
  return JSON.parse(line) as WatchReport
}

/** A node with a log dir on the device that stops, and with a watch on its loop. */
interface Site {
  readonly disks: PoweredDisks
  readonly node: HighwaterNode
  readonly httpPort: number
  readonly watchFile: string
}

async function createSite(
  disks: PoweredDisks,
  { flushesBeforeAck, isAlone }: StoppedDiskOptions,
): Promise<Site> {
  const [slow = ''] = disks.folders
  const well = temporaryFolder('stopped-disk')
  const [httpPort = 0] = await freePorts(1)
  const watchFile = join(temporaryFolder('watch'), 'reports')
  const node = await HighwaterNode.create({
    settings: {
      'log.dirs': isAlone ? slow : `${well},${slow}`,
      'metadata.log.dir': isAlone ? slow : well,
      'log.flush.before.ack': String(flushesBeforeAck),
      'http.listener': `127.0.0.1:${httpPort}`,
    },
    env: {
      NODE_OPTIONS: `--import ${join(import.meta.dirname, '..', 'fuzz', 'watch-loop.ts')}`,
      WATCH_FILE: watchFile,
    },
  })
  return { disks, node, httpPort, watchFile }
}

/** Stops the device once. Returns for how long the loop stood still at worst. */
async function playRound(
  { disks, node, watchFile }: Site,
  run: Run,
  round: number,
  stopMs: number,
  note: Note,
): Promise<number> {
  await sleep(REST_MS)
  await reportOf(node, watchFile, round * 2)
  run.figures()
  await disks.stop()
  await sleep(stopMs)
  const figures = run.figures()
  await disks.goOn()
  const { worst } = await reportOf(node, watchFile, round * 2 + 1)
  note(`stopped: loop ${worst.ownMs.toFixed(0)} ms at worst; answered: ${figures}`)
  return worst.ownMs
}

async function playRounds(
  site: Site,
  { rounds, stopMs, flushesBeforeAck }: StoppedDiskOptions,
  note: Note,
): Promise<number> {
  const { disks, node, httpPort } = site
  const port = Number(node.bootstrap.split(':')[1])
  const records = new NumberedRecords(port, TOPIC, PARTITIONS.length)
  await records.create({})
  const acks = flushesBeforeAck ? -1 : 1
  for (const partition of PARTITIONS) await records.produce(partition, acks)
  const names = disks.folders.flatMap((folder) => readdirSync(folder))
  const probe = await connectTo(port)
  const run = new Run()
  for (const partition of PARTITIONS) {
    const isSlow = names.includes(`${TOPIC}-${partition}`)
    run.repeat(isSlow ? 'writes there' : 'writes elsewhere', 1, () =>
      records.produce(partition, acks, 500),
    )
    if (isSlow) run.repeat('reads there', 5, () => records.read(partition, 0, probe))
  }
  run.repeat('metrics', 20, () => Metrics.of(httpPort))
  let worstMs = 0
  try {
    for (let round = 0; round < rounds; round++) {
      worstMs = Math.max(worstMs, await playRound(site, run, round, stopMs, note))
    }
  } finally {
    await run.end()
    probe.close()
  }
  await expectAllKept(node, records)
  note(`${records.acknowledged.flat().length} records acknowledged, none is missing`)
  return worstMs
}

async function expectAllKept(node: HighwaterNode, records: NumberedRecords): Promise<void> {
  assert.deepEqual(await records.missing(), [])
  await node.kill()
  await node.start()
  await records.connect()
  assert.deepEqual(await records.missing(), [])
  records.close()
  await node.stop()
}

/** Throws if a record is lost or a request fails. Returns for how many milliseconds the loop stood still at worst. */
export async function stoppedDisk(options: StoppedDiskOptions, note: Note): Promise<number> {
  await needPoweredDisks()
  const disks = await PoweredDisks.create(['slow'], { sizeMib: DISK_MIB, random: () => 0 })
  const site = await createSite(disks, options)
  try {
    await site.node.start()
    return await playRounds(site, options, note)
  } finally {
    await site.node.kill()
    await disks.close()
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      rounds: numberFlag(10),
      'stop-ms': numberFlag(2000),
      'flush-before-ack': { type: 'string', default: 'true' },
      alone: { type: 'boolean', default: false },
    },
  })
  const flushes = choiceOf('flush-before-ack', values['flush-before-ack'], ['true', 'false'])
  const options = {
    rounds: countOf(values, 'rounds'),
    stopMs: countOf(values, 'stop-ms'),
    flushesBeforeAck: flushes === 'true',
    isAlone: values.alone,
  }
  const worstMs = await stoppedDisk(options, console.log)
  console.log(`the loop stood still for ${worstMs.toFixed(0)} ms at worst`)
  assert(worstMs <= STALL_MS_MAX, `The loop may stand still for ${STALL_MS_MAX} ms`)
}
