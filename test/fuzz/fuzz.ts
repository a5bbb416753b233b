/** A node under attack by mutated frames, beside a client that does everything right. */
import { setTimeout as sleep } from 'node:timers/promises'
import { Prng } from '#foundation/base'
import type { NodeConnection } from '#kafka/rpc'
import { attack } from './attacker.ts'
import { hostileBatch } from './batches.ts'
import { makeCorpus } from './corpus.ts'
import type { Served } from './corpus.ts'
import { BROKER_ID } from './drafts.ts'
import { connectTo, createTopics, GoodClient } from './good-client.ts'
import { deleteGroups, deleteStrangeTopics } from './janitor.ts'
import { Mutator } from './mutate.ts'
import { RoundMaker } from './rounds.ts'
import type { Counts } from './rounds.ts'
import type { Stall, WatchReport } from './watch-loop.ts'
import { WatchedNode } from './watched-node.ts'

const MIB = 1024 * 1024
/** What may stay behind: pages that the allocator keeps, code that was compiled. */
const HEAP_GROWTH_MAX = 24 * MIB
const RSS_GROWTH_MAX = 96 * MIB
const DESCRIPTORS_GROWTH_MAX = 20
/** Each takes a second or more. */
const SETTLE_ROUNDS_MAX = 40
const PROBLEMS_MAX = 20
/** The memory that counts as the beginning is what is there after some of everything. */
const WARM_UP_SHARE = 0.03
const WARM_UP_FRAMES_MAX = 30_000
const WARM_UP_HEAVY_EVERY = 50
const CLEAN_EVERY_MS = 2_000

/** Quick clocks where the node would otherwise remember for hours what the frames left behind. */
const SETTINGS = {
  'auto.create.topics.enable': 'false',
  'group.max.session.timeout.ms': '6500',
  'log.segment.delete.delay.ms': '500',
  'offsets.topic.num.partitions': '4',
  'producer.id.expiration.ms': '5000',
  'producer.id.expiration.check.interval.ms': '1000',
  'log.retention.check.interval.ms': '5000',
}
const LIMITS = { 'retention.bytes': '8388608', 'segment.bytes': '1048576' }
const GROUPS = ['fuzz-0', 'fuzz-1', 'fuzz-2', 'fuzz-3', '']

export interface FuzzOptions {
  readonly frames: number
  /** After so many frames the attack pauses, and the node reports. */
  readonly framesPerReport: number
  readonly seed: number
  /** Hostile connections at a time. */
  readonly attackers: number
  readonly requestsPerVersion: number
  /** One frame in so many is as costly as the limits allow. */
  readonly heavyEvery: number
  /** The node counts its steps instead of timing its loop. */
  readonly countsSteps: boolean
  /** Whether memory and descriptors must be back where they were: a short run is all beginning. */
  readonly isMemoryJudged: boolean
  readonly note: (text: string) => void
}

export interface FuzzResult {
  /** Why the node did not stand the test; empty: it did. */
  readonly problems: readonly string[]
  readonly counts: Counts
  /** The most steps that the node took between two reports. */
  readonly mostSteps: number
  readonly longestStallMs: number
  /** Of the good client, for a produce and a fetch together. */
  readonly longestWaitMs: number
}

export async function fuzz(options: FuzzOptions): Promise<FuzzResult> {
  const node = await WatchedNode.start(SETTINGS, options.countsSteps)
  const run = new FuzzRun(options, node)
  try {
    return await run.run()
  } finally {
    if (node.child.running) await node.child.stop()
  }
}

class FuzzRun {
  readonly #options: FuzzOptions
  readonly #node: WatchedNode
  readonly #problems: string[] = []
  readonly #keep = new Set(['__consumer_offsets', 'good'])
  #worst: Stall | null = null
  #mostSteps = 0

  constructor(options: FuzzOptions, node: WatchedNode) {
    this.#options = options
    this.#node = node
  }

  async run(): Promise<FuzzResult> {
    const { frames, note } = this.#options
    await this.#node.report() // Starting is not counted.
    const admin = await connectTo(this.#node.port)
    const { maker, mutator } = await this.#prepare(admin)
    const good = await GoodClient.start(this.#node.port, 'good')
    const running = good.run()

    mutator.heavyEvery = WARM_UP_HEAVY_EVERY
    const warmUpFrames = Math.min(Math.ceil(frames * WARM_UP_SHARE), WARM_UP_FRAMES_MAX)
    await this.#attack(admin, maker, warmUpFrames)
    mutator.heavyEvery = this.#options.heavyEvery
    const before = await this.#settled(admin, null)
    note(`before: ${describe(before)}`)

    const startMs = performance.now()
    const sentBefore = maker.counts.sent
    await this.#attack(admin, maker, frames)
    const seconds = (performance.now() - startMs) / 1000
    const rate = Math.round((maker.counts.sent - sentBefore) / seconds)
    note(`${maker.counts.sent} frames, ${rate} a second; ${JSON.stringify(maker.counts)}`)

    const after = await this.#settled(admin, before)
    note(`after: ${describe(after)}`)
    good.stop()
    await running
    good.close()
    admin.close()
    this.#judge(good, before, after, maker.counts)
    await this.#stop()
    return {
      problems: this.#problems,
      counts: maker.counts,
      mostSteps: this.#mostSteps,
      longestStallMs: this.#worst?.ownMs ?? 0,
      longestWaitMs: good.latenciesMs.reduce((a, b) => Math.max(a, b), 0),
    }
  }

  async #prepare(admin: NodeConnection): Promise<{ maker: RoundMaker; mutator: Mutator }> {
    const { seed, requestsPerVersion, heavyEvery } = this.#options
    const topics = await createTopics(admin, [
      { name: 'fuzz-plain', partitions: 3, configs: LIMITS },
      {
        name: 'fuzz-strict',
        partitions: 1,
        configs: {
          ...LIMITS,
          'max.message.bytes': '2000',
          'message.timestamp.type': 'LogAppendTime',
          'compression.type': 'lz4',
        },
      },
      {
        name: 'fuzz-compact',
        partitions: 2,
        configs: { 'cleanup.policy': 'compact', 'flush.messages': '10' },
      },
    ])
    for (const { name } of topics) this.#keep.add(name)
    const versions = admin.apiVersions?.apiKeys ?? []
    const served: Served = new Map(
      versions.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]]),
    )
    const prng = new Prng(seed)
    const world = {
      topics,
      groups: GROUPS,
      brokerId: BROKER_ID,
      batch: () => (prng.chance(0.95) ? hostileBatch(prng) : null),
    }
    const corpus = makeCorpus(prng, world, served, requestsPerVersion)
    this.#options.note(`${corpus.frames.length} requests of ${served.size} APIs`)
    const mutator = new Mutator(prng, corpus, heavyEvery)
    return { mutator, maker: new RoundMaker(prng, mutator, served) }
  }

  /** Attacks until `frames` have been sent in all. */
  async #attack(admin: NodeConnection, maker: RoundMaker, frames: number): Promise<void> {
    const { framesPerReport, note } = this.#options
    while (maker.counts.sent < frames && this.#canGoOn()) {
      const framesEnd = Math.min(frames, maker.counts.sent + framesPerReport)
      await this.#attackWhile(admin, maker, () => maker.counts.sent < framesEnd && this.#canGoOn())
      if (!this.#node.child.running) return
      note(`${maker.counts.sent} frames; ${describe(await this.#report())}`)
    }
  }

  #canGoOn(): boolean {
    return this.#node.child.running && this.#problems.length < PROBLEMS_MAX
  }

  async #attackWhile(
    admin: NodeConnection,
    maker: RoundMaker,
    goesOn: () => boolean,
  ): Promise<void> {
    const { attackers, seed } = this.#options
    const all = Array.from({ length: attackers }, (_, index) =>
      attack({
        port: this.#node.port,
        prng: new Prng(seed + maker.counts.sent + index + 1),
        maker,
        goesOn,
        onAnomaly: (what, frame) => this.#onAnomaly(what, frame),
      }),
    )
    await Promise.all([...all, this.#clean(admin, goesOn)]).catch((error: unknown) => {
      this.#problems.push(`the attack ended: ${(error as Error).message}`)
    })
  }

  #onAnomaly(what: string, frame: Buffer): void {
    const hex = frame.subarray(0, 200).toString('hex')
    this.#problems.push(`${what} (${frame.length} bytes): ${hex}`)
  }

  async #clean(admin: NodeConnection, goesOn: () => boolean): Promise<void> {
    while (goesOn()) {
      await deleteStrangeTopics(admin, this.#keep)
      for (let ms = 0; ms < CLEAN_EVERY_MS && goesOn(); ms += 50) await sleep(50)
    }
  }

  async #report(): Promise<WatchReport> {
    const report = await this.#node.report()
    for (const stall of report.stalls) this.#options.note(`stall: ${describeStall(stall)}`)
    if (report.worst.ownMs > (this.#worst?.ownMs ?? 0)) this.#worst = report.worst
    this.#mostSteps = Math.max(this.#mostSteps, report.steps)
    return report
  }

  /** What the node holds once it has forgotten what it may forget: not more than in `before`, if it can. */
  async #settled(admin: NodeConnection, before: WatchReport | null): Promise<WatchReport> {
    for (let round = 1; ; round++) {
      const topics = await deleteStrangeTopics(admin, this.#keep)
      const groups = await deleteGroups(admin)
      await sleep(1000)
      const report = await this.#report()
      if (!this.#options.isMemoryJudged) return report
      const isClean = topics === 0 && groups === 0
      const isBack = before === null || growthOf(before, report).length === 0
      if ((isClean && isBack) || round === SETTLE_ROUNDS_MAX) return report
    }
  }

  #judge(good: GoodClient, before: WatchReport, after: WatchReport, counts: Counts): void {
    const { frames, note, isMemoryJudged } = this.#options
    const problems = this.#problems
    problems.push(...good.problems, ...this.#node.brokenLines())
    if (isMemoryJudged) problems.push(...growthOf(before, after))
    if (this.#worst !== null) note(`longest stall: ${describeStall(this.#worst)}`)
    if (counts.sent < frames) problems.push(`only ${counts.sent} of ${frames} frames were sent`)
    const latencies = good.latenciesMs.toSorted((a, b) => a - b)
    const at = (share: number): number => latencies[Math.floor(share * (latencies.length - 1))] ?? 0
    note(
      `good client: ${good.verified} records verified; produce and fetch together p50 ${at(0.5).toFixed(1)} ms, p99 ${at(0.99).toFixed(1)} ms, max ${at(1).toFixed(1)} ms`,
    )
    if (good.verified === 0) problems.push('the good client was not served')
  }

  async #stop(): Promise<void> {
    const { child } = this.#node
    if (!child.running) {
      this.#problems.push(`the node ended: ${child.lastWords()}`)
      return
    }
    const { code } = await child.stop()
    if (code !== 0) this.#problems.push(`the node ended with ${code}: ${child.lastWords()}`)
  }
}

/** What `after` holds more than it should. */
function growthOf(before: WatchReport, after: WatchReport): string[] {
  const heap = (report: WatchReport): number => report.heapBytes + report.externalBytes
  const grown: string[] = []
  const check = (what: string, growth: number, max: number, unit: number): void => {
    if (growth <= max) return
    grown.push(`${what} grew by ${(growth / unit).toFixed(1)}, allowed are ${max / unit}`)
  }
  check('heap (MiB)', heap(after) - heap(before), HEAP_GROWTH_MAX, MIB)
  check('memory (MiB)', after.rssBytes - before.rssBytes, RSS_GROWTH_MAX, MIB)
  check('descriptors', after.descriptors - before.descriptors, DESCRIPTORS_GROWTH_MAX, 1)
  return grown
}

function describe(report: WatchReport): string {
  const mib = (bytes: number): string => `${(bytes / MIB).toFixed(1)} MiB`
  const { rssBytes, heapBytes, externalBytes, descriptors, cpuMs, steps } = report
  return `${mib(rssBytes)} memory, ${mib(heapBytes + externalBytes)} of it live, ${descriptors} descriptors, ${(cpuMs / 1000).toFixed(1)} s of CPU, ${steps} steps; longest stall ${describeStall(report.worst)}`
}

function describeStall({ ownMs, wallMs, cpuMs, atMs }: Stall): string {
  return `${ownMs.toFixed(1)} ms (wall ${wallMs.toFixed(1)}, CPU ${cpuMs.toFixed(1)}, at ${(atMs / 1000).toFixed(1)} s)`
}
