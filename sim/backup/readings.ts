/**
 * The faults that aim at the archiver. It is found by its ListOffsets requests, which no other part
 * of a node sends in this profile.
 */
import type { Prng } from '#foundation/base'
import type { Connection, Network } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import type { ClusterNode } from '../cluster/cluster.ts'
import type { Nemesis } from '../cluster/nemesis.ts'
import type { ARCHIVER_FAULT_KINDS } from './profile.ts'
import type { Scene } from './scene.ts'
import { STORE } from './shadow.ts'

const LIST_OFFSETS = 2
/** Where a request's frame has its API key. */
const API_KEY_AT = 4
/** So short that a few of them do not make a point older than it may be. */
const LATE_MS_MAX = 150
/** Just below the archiver's timeout. */
const STALL_MS = [2_000, 4_500] as const

export class Readings {
  readonly #scene: Scene
  readonly #nemesis: Nemesis
  readonly #prng: Prng
  /** A fault that strikes once the archiver has sent `left` more requests. */
  #armed: { left: number; readonly strike: (archiver: ClusterNode, asked: string) => void } | null =
    null
  /** So many more answers are stalled, as if the archiver's thread got no CPU. */
  #stallsLeft = 0
  #isHealed = false

  constructor(scene: Scene, nemesis: Nemesis) {
    this.#scene = scene
    this.#nemesis = nemesis
    this.#prng = scene.world.prng('readings')
  }

  /** The network of a node's process, with a tap on its connections. */
  networkOf(node: ClusterNode, process: SimProcess): Network {
    const { network } = process.io
    return {
      listen: (options, accept) => network.listen(options, accept),
      ownName: () => network.ownName(),
      connect: async (options) => {
        const connection = await network.connect(options)
        const write = connection.write.bind(connection)
        connection.write = (buffers, onSent) => {
          if (buffers[0]?.readInt16BE(API_KEY_AT) !== LIST_OFFSETS) return write(buffers, onSent)
          this.#delay(process, connection)
          this.#asked(node, options.host)
          const frame = Buffer.concat(buffers)
          if (!this.#isLate(frame)) return write(buffers, onSent)
          process.io.clock.after(this.#prng.int(10, LATE_MS_MAX), () => write([frame], onSent))
          return true
        }
        return connection
      },
    }
  }

  /** The fault strikes in the next reading, or the one after it. */
  strike(kind: (typeof ARCHIVER_FAULT_KINDS)[number]): void {
    const { cluster, world } = this.#scene
    const prng = this.#prng
    const strike = (archiver: ClusterNode, asked: string): void => {
      world.note(`nemesis: ${kind}, as node ${archiver.id} asks ${asked}`)
      if (kind === 'killArchiver') return archiver.kill()
      if (kind === 'pauseArchiver') return this.#nemesis.pause(archiver, prng.int(2_000, 12_000))
      if (kind === 'deposeArchiver') return this.#nemesis.depose(archiver.id)
      this.#stallsLeft = prng.int(1, 3)
      if (kind === 'stallReading') return
      const leader = cluster.nodes.find(({ machine }) => machine.name === asked) ?? archiver
      this.#nemesis.depose(leader.id, archiver.id)
    }
    this.#armed = { left: prng.int(1, 12), strike }
  }

  heal(): void {
    this.#armed = null
    this.#isHealed = true
  }

  #delay({ io }: SimProcess, connection: Connection): void {
    const prng = this.#prng
    const isStalled = this.#stallsLeft > 0
    if (this.#isHealed || !(isStalled || prng.chance(this.#scene.profile.lateChance))) return
    if (isStalled) this.#stallsLeft -= 1
    connection.pause()
    const lateMs = isStalled ? prng.int(...STALL_MS) : prng.int(10, LATE_MS_MAX)
    io.clock.after(lateMs, () => connection.resume())
  }

  /** While a request about the store is late, the store goes on, and so do its events. */
  #isLate(frame: Buffer): boolean {
    const { hasStore, lateChance } = this.#scene.profile
    return hasStore && !this.#isHealed && frame.includes(STORE) && this.#prng.chance(2 * lateChance)
  }

  #asked(archiver: ClusterNode, host: string): void {
    const armed = this.#armed
    if (armed === null || --armed.left > 0) return
    this.#armed = null
    // In an event of its own, so that the request is on its way.
    this.#scene.world.schedule(0, 'nemesis: in a reading', () => armed.strike(archiver, host))
  }
}
