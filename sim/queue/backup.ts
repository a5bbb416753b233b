/** Lets the nodes back up while workers delete the jobs that are done. The store has no faults. */
import type { Prng } from '#foundation/base'
import type { Io, Network, Telemetry } from '#foundation/io'
import { SimStore } from '#foundation/simulated'
import type { SimProcess, StoreRequest } from '#foundation/simulated'
import { parsePointKey, summaryOf } from '../../src/storage/archive/format/names.ts'
import { Violation } from '../violation.ts'
import type { Ledger } from './ledger.ts'
import { LAYOUT } from './scene.ts'
import type { Scene } from './scene.ts'

const LIST_OFFSETS = 2
/** Where a request's frame has its API key. */
const API_KEY_AT = 4
const LATE_MS = [100, 900] as const

interface Reading {
  /** When the archiver asked for the ends of the jobs. It had read the groups' state before. */
  settledIds: ReadonlySet<string>
  /** How many custom job ids were first used while its question about the shared state was late. */
  newIdCount: number
}

export class Backup {
  readonly store: SimStore
  /** By the id of the point. */
  readonly readings = new Map<string, Reading>()
  readonly #scene: Scene
  readonly #ledger: Ledger
  readonly #prng: Prng
  readonly #lastReading: Reading = { settledIds: new Set(), newIdCount: 0 }

  /** Call it before the nodes start. They lose no record, so only expiry excuses an error. */
  constructor(scene: Scene, ledger: Ledger) {
    const { world, cluster, profile } = scene
    const { clock } = world.machine('store').process('store').io
    this.#scene = scene
    this.#ledger = ledger
    this.#prng = world.prng('readings')
    this.store = new SimStore(clock, { seed: profile.seed, faults: { delayMsMax: 10 } })
    this.store.intercept = (request) => this.#notePoint(request)
    for (const node of cluster.nodes) node.ioOf = (process) => this.#ioOf(process)
  }

  #ioOf(process: SimProcess): Io {
    const scene = this.#scene
    const { io, name } = process
    const log: Telemetry['log'] = (level, event, message, fields) => {
      io.telemetry.log(level, event, message, fields)
      if (process.isDead || !event.startsWith('backup.')) return
      if (event === 'backup.working') scene.count('working backups')
      if (level !== 'error') return
      if (isGapByExpiry(message, scene.expiringTopic)) scene.count('gaps in an expired history')
      else scene.world.fail(new Violation('false alarm', `${event}: ${message}`))
    }
    return {
      ...io,
      network: scene.profile.queue.restores ? this.#withLateReadings(io) : io.network,
      telemetry: { metrics: io.telemetry.metrics, log },
      openObjectStore: () => Promise.resolve(this.store.handle(io.clock, name)),
    }
  }

  /** Delays some of the archiver's ListOffsets requests, and most of those about the shared state. */
  #withLateReadings({ network, clock }: Io): Network {
    const [reading, ledger] = [this.#lastReading, this.#ledger]
    return {
      listen: (options, accept) => network.listen(options, accept),
      ownName: () => network.ownName(),
      connect: async (options) => {
        const connection = await network.connect(options)
        const write = connection.write.bind(connection)
        connection.write = (buffers, onSent) => {
          const isListing = buffers[0]?.readInt16BE(API_KEY_AT) === LIST_OFFSETS
          const frame = isListing ? Buffer.concat(buffers) : null
          if (!frame?.includes('-backup')) return write(buffers, onSent)
          if (frame.includes(LAYOUT.delayed)) reading.settledIds = ledger.settledIds
          const isOfState = /queue-state[^.]/.test(frame.toString('latin1'))
          if (isOfState) reading.newIdCount = 0
          if (!this.#prng.chance(isOfState ? 0.7 : 0.1)) return write(buffers, onSent)
          const idCount = ledger.customIds.size
          clock.after(this.#prng.int(...LATE_MS), () => {
            if (isOfState) reading.newIdCount = ledger.customIds.size - idCount
            write([frame], onSent)
          })
          return true
        }
        return connection
      },
    }
  }

  /** With two archivers the last reading may be later than the point's, which only excuses more. */
  #notePoint({ operation, key }: StoreRequest): void {
    const point = operation === 'put' ? parsePointKey(key.slice(key.indexOf('/') + 1)) : null
    if (point !== null) this.readings.set(summaryOf(point).id, { ...this.#lastReading })
  }
}

/**
 * The short history of `results.ts` is kept for no longer than the time between two points. So
 * retention may remove an entry that no point has, and the backup is right to report that gap.
 */
function isGapByExpiry(message: string, expiringTopic: string | null): boolean {
  return (
    / of (\S+)-\d+ were removed before they were archived$/.exec(message)?.[1] === expiringTopic
  )
}
