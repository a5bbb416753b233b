/** The store of a run: its faults, and a record of all that it has ever held. */
import { present } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { ObjectStore } from '#foundation/io'
import { ROUGH_STORE, SimStore } from '#foundation/simulated'
import type { SimProcess, StoreFaults, StoreRequest } from '#foundation/simulated'
import { ArchiveReader } from '#storage/archive'
import type { PointSummary } from '#storage/archive'
import {
  PACKS,
  parsePointKey,
  placeOfId,
  summaryOf,
} from '../../src/storage/archive/format/names.ts'
import { CLUSTER_ID } from '../cluster/cluster.ts'
import { EXPIRY_MS } from './profile.ts'
import type { STORE_FAULT_KINDS } from './profile.ts'
import type { Scene } from './scene.ts'

const CALM: StoreFaults = { delayMsMax: 10, pageSizeMax: 20, shortPageChance: 0.1 }
const FAULTS = {
  storeFails: { ...ROUGH_STORE, failChance: 0.2, stallMsMax: 4_000 },
  storeLosesAnswers: { ...CALM, lostAnswerChance: 0.25, lateEffectChance: 0.15, stallMsMax: 8_000 },
  storeSlow: { ...CALM, delayMsMax: 700, stallChance: 0.1, stallMsMax: 5_000 },
} satisfies Record<string, StoreFaults>
/** Long enough for a record to expire and for a tombstone to go, before the archiver has seen them. */
const LONG_OUTAGE_MS = [2 * EXPIRY_MS, 4 * EXPIRY_MS] as const
const SNAPSHOTS_MAX = 2

/** A point that somebody has sent to the store. */
export interface WrittenPoint extends PointSummary {
  readonly key: string
  readonly lineId: string
  readonly run: string
  readonly sender: string
}

export class Store {
  /** In the order in which they arrived. */
  readonly points: WrittenPoint[] = []
  /** The store as it was in the middle of a cleaning, as if the archiver had died there. */
  readonly snapshots: SimStore[] = []
  /** The processes that get their answers late, by name. */
  readonly slowReaders = new Set<string>()
  readonly #scene: Scene
  readonly #process: SimProcess
  readonly #prng: Prng
  readonly #store: SimStore
  readonly #deleted = new Map<string, Buffer>()
  /** The objects that were damaged, as they were before. */
  readonly #undamaged = new Map<string, Buffer>()
  /** The machine that has last written a base. */
  #archiver: string | undefined

  constructor(scene: Scene) {
    const { world, profile } = scene
    this.#scene = scene
    this.#process = world.machine('store').process('store')
    this.#prng = world.prng('store')
    this.#store = new SimStore(this.#process.io.clock, { seed: profile.seed, faults: CALM })
    this.#store.intercept = (request) => this.#see(request)
  }

  /** The way of one process to the store. */
  handleOf({ io, name }: SimProcess): ObjectStore {
    return this.#store.handle(io.clock, name)
  }

  /** The objects of this moment, without faults. */
  snapshot(): SimStore {
    return this.#store.copy()
  }

  /** The same, as if nothing had ever been deleted or damaged. */
  history(): SimStore {
    const history = this.snapshot()
    for (const [key, bytes] of [...this.#deleted, ...this.#undamaged]) history.plant(key, bytes)
    // A floor hides the points before it.
    for (const key of history.keys('/floors/')) history.drop(key)
    return history
  }

  /** Opens an archive, by default the original cluster's. */
  read(store: ObjectStore, { io } = this.#process, id = CLUSTER_ID): Promise<ArchiveReader> {
    const { key } = this.#scene.profile
    return ArchiveReader.open(io, store, {
      id,
      ...(key === null ? {} : { key: Buffer.from(key, 'hex') }),
    })
  }

  get hasPoint(): boolean {
    return this.#store.keys('/bases/').length > 0
  }

  hasDeleted(key: string | null): boolean {
    return key !== null && this.#deleted.has(key)
  }

  strike(kind: (typeof STORE_FAULT_KINDS)[number]): void {
    const prng = this.#prng
    const store = this.#store
    const { world } = this.#scene
    const forMs = prng.chance(0.7) ? prng.int(...LONG_OUTAGE_MS) : prng.int(100, EXPIRY_MS)
    if (kind === 'storeAway') {
      store.condition = prng.pick([
        'down',
        'down',
        'denied',
        'missing',
        'read-only',
        'unmounted',
      ] as const)
      world.schedule(forMs, 'nemesis: the store is back', () => (store.condition = 'up'))
    } else {
      store.faults = FAULTS[kind]
      world.schedule(forMs, 'nemesis: the store is well', () => (store.faults = CALM))
    }
    world.note(`nemesis: ${kind} for ${forMs} ms, ${store.condition}`)
  }

  /** Flips a bit of an object that the point needs, or drops the object. */
  async damage(lineId: string, pointId: string): Promise<void> {
    const prng = this.#prng
    const store = this.#store
    const { packs } = await (await this.read(this.snapshot(), undefined, lineId)).load(pointId)
    const place = present(placeOfId(pointId), 'it is an id')
    const earlier = this.points.filter(
      (it) => it.lineId === lineId && (placeOfId(it.id) ?? '') <= place,
    )
    const chain = earlier.slice(earlier.findLastIndex(({ key }) => key.includes('/bases/')))
    const ofPacks = [...packs.keys()].map((pack) => `${lineId}/${PACKS}${pack}`)
    const key = prng.pick(prng.pick([ofPacks, ofPacks, chain.map((it) => it.key)]))
    if (store.keys(key).length === 0) return
    const bytes = store.peek(key)
    if (!this.#undamaged.has(key)) this.#undamaged.set(key, Buffer.from(bytes))
    const isDropped = prng.chance(0.4)
    if (isDropped) store.drop(key)
    else store.flip(key, prng.int(0, bytes.length - 1))
    this.#scene.world.note(`nemesis: ${key} is ${isDropped ? 'lost' : 'damaged'}`)
    this.#scene.count('damaged objects')
  }

  heal(): void {
    this.#store.condition = 'up'
    this.#store.faults = CALM
    this.slowReaders.clear()
  }

  #see({ operation, key, sender }: StoreRequest): Promise<void> | void {
    const scene = this.#scene
    const store = this.#store
    scene.world.note(`store: ${sender}: ${operation} ${key}`)
    const [lineId = '', ...path] = key.split('/')
    const point = operation === 'put' ? parsePointKey(path.join('/')) : null
    if (point !== null && !this.points.some((it) => it.key === key)) {
      this.points.push({ ...summaryOf(point), key, lineId, run: point.run, sender })
    }
    if (point?.isBase === true && !sender.startsWith('life')) {
      const [machine] = sender.split('/')
      if (machine !== (this.#archiver ?? machine)) scene.count('takeovers')
      this.#archiver = machine
    }
    if (operation === 'get' && this.slowReaders.has(sender)) {
      return sleep(this.#process.io.clock, this.#prng.int(500, 5_000))
    }
    if (operation === 'list' && key.endsWith('/holds/') && store.keys(key).length > 0) {
      scene.count('cleanings beside a hold')
    }
    if (operation !== 'delete' || /\/(holds|checks)\//.test(key) || store.keys(key)[0] !== key)
      return
    if (!this.#deleted.has(key))
      scene.count(key.includes('/packs/') ? 'cleaned packs' : 'cleaned points')
    this.#deleted.set(key, store.peek(key))
    if (this.snapshots.length < SNAPSHOTS_MAX && this.#prng.chance(0.05)) {
      this.snapshots.push(this.snapshot())
    }
  }
}
