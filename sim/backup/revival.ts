/** Brings a deleted topic back into the original cluster during the faults, and compares it. */
import { ObjectStoreError } from '#foundation/io'
import { RpcError } from '#kafka/rpc'
import { ArchiveError } from '#storage/archive'
import type { Point } from '#storage/archive'
import { ClusterClient, KafkaError, UnreachableError } from '#client'
import { restoreTopic, TopicRestoreError } from '#operations/backup/topic'
import { KAFKA_PORT } from '../cluster/profile.ts'
import { Violation } from '../violation.ts'
import { checkLog, momentOf } from './checks.ts'
import type { LogContent } from './checks.ts'
import { readLog } from './restored.ts'
import type { Scene, User } from './scene.ts'
import type { LogShadow } from './shadow.ts'
import type { Store } from './store.ts'

const REVIVED = 'revived'
const TIMEOUT_MS = 5_000
const PATIENCE_MS = 3 * 60_000
/** What the faults can cause. Whoever gets one runs the command again. */
const PASSING = [ObjectStoreError, UnreachableError, KafkaError, RpcError]

export class Revival {
  readonly #scene: Scene
  readonly #store: Store
  readonly #user: User
  #isDone: Promise<void> | null = null
  #revived: {
    readonly log: LogShadow
    readonly point: Point
    readonly content: LogContent
  } | null = null

  constructor(scene: Scene, store: Store) {
    this.#scene = scene
    this.#store = store
    this.#user = scene.user('reviver')
  }

  /** The first deleted topic comes back. */
  deleted(log: LogShadow): void {
    const scene = this.#scene
    if (!scene.profile.revivesTopic || scene.isOver || this.#isDone !== null) return
    this.#isDone = this.#revive(log)
    scene.spawn(this.#isDone)
  }

  async check(): Promise<void> {
    await this.#isDone
    if (this.#revived === null) return
    const { log, point, content } = this.#revived
    const moment = momentOf(this.#scene, point, 'the revived topic')
    checkLog(moment, log, content)
    if (content.end !== point.logs.get(log.name)?.end) {
      throw new Violation('wrong record', `${moment.name} ends at ${content.end}`)
    }
    this.#scene.count('revived topics')
  }

  async #revive(log: LogShadow): Promise<void> {
    const store = this.#store
    const user = this.#user
    const { process } = user.client
    if (!store.hasPoint) return
    const direct = await store.read(store.snapshot())
    const point = await direct.findNewest(({ logs }) => logs.has(log.name))
    if (point === null) return
    const addresses = this.#scene.profile.nodes.map(({ host }) => ({ host, port: KAFKA_PORT }))
    const io = { ...process.io, fetchJson: () => Promise.reject(new Error('There is no HTTP')) }
    const endMs = this.#scene.world.nowMs + PATIENCE_MS
    for (let hasBegun = false; ; await user.pause(500)) {
      const client = new ClusterClient(io, addresses, TIMEOUT_MS, 'reviver')
      try {
        const reader = await store.read(store.handleOf(process), process)
        const onStart = (): void => void (hasBegun = true)
        await restoreTopic(client, reader, {
          topic: log.topic,
          as: REVIVED,
          pointId: point.id,
          onStart,
        })
        break
      } catch (error) {
        process.world.note(`${process.name}: ${String(error)}`)
        // The last step was done, and its answer lost.
        if (hasBegun && error instanceof TopicRestoreError && error.code === 'TOPIC_EXISTS') break
        // Cleaning has taken the point between two tries, or the folder is not mounted.
        if (error instanceof ArchiveError && error.code !== 'DAMAGED') return
        if (!PASSING.some((kind) => error instanceof kind)) throw error
        if (process.world.nowMs > endMs) throw new Violation('liveness', String(error))
        this.#scene.count('repeated revivals')
      } finally {
        await client.close()
      }
    }
    this.#revived = { log, point, content: await readLog(user, { topic: REVIVED, partition: 0 }) }
  }
}
