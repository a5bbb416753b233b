/**
 * Reads the size of a store in a cluster, and the backlog of its outboxes, timers and inboxes. No
 * instance of the store has to run. `StoreWatch` caches the readings for callers that poll.
 */
import { Semaphore } from '#foundation/base'
import type { ClusterClient } from '#client'
import { isOverdue, readBacklog } from '#libraries/store/description'
import type { StoreBacklog, Wait } from '#libraries/store/description'
import { inspectLog } from '../inspected-log.ts'
import { withInboxLags } from './inbox-lag.ts'
import { holdsStore, sourceOf } from './read-store.ts'

export interface StoreStatus extends StoreBacklog {
  /** When the reading began, by this machine's clock. */
  readonly readAtMs: number
  readonly percentFull: number | null
  readonly isFilling: boolean
  readonly waits: ReadonlyArray<Wait & { readonly isOverdue: boolean }>
  /** Why a figure of an inbox is missing. */
  readonly unknown: readonly string[]
}

/** From here on the store's own instances warn too. */
const FILLING_PERCENT = 80
/** All readings together take about a twentieth of the time. */
const REST_FACTOR = 20
const REST_MS_MAX = 600_000

interface Known {
  /** It changes with each record. */
  readonly version: string
  readonly backlog: StoreBacklog | null
}

/** Null if the log is no store, or has moved away. Needs READ on its topics. Rejects with LogError. */
export async function readStoreStatus(
  client: ClusterClient,
  name: string,
): Promise<StoreStatus | null> {
  const readAtMs = client.io.clock.wallMs()
  const { backlog } = await readUnlessKnown(client, name, new AbortController().signal)
  return backlog && statusOf(client, backlog, readAtMs)
}

function readUnlessKnown(client: ClusterClient, name: string, signal: AbortSignal, known?: Known) {
  return inspectLog(client, name, async (log): Promise<Known> => {
    if (log.move !== null && log.move.state !== 'here') return { version: '', backlog: null }
    const version = `${log.records.topicId} ${log.records.end}`
    if (known?.version === version) return known
    const isStore = await holdsStore(log)
    return { version, backlog: isStore ? await readBacklog(sourceOf(name, log), signal) : null }
  })
}

async function statusOf(
  client: ClusterClient,
  backlog: StoreBacklog,
  readAtMs: number,
  earlier?: StoreStatus | null,
): Promise<StoreStatus> {
  const { sizeBytes, sizeBytesMax } = backlog
  const { waits, unknown } = await withInboxLags(client, backlog.waits, earlier?.waits)
  const percentFull =
    sizeBytes === null || sizeBytesMax === null
      ? null
      : Math.floor((100 * sizeBytes) / sizeBytesMax)
  return {
    ...backlog,
    readAtMs,
    percentFull,
    isFilling: (percentFull ?? 0) >= FILLING_PERCENT,
    waits: waits.map((it) => ({ ...it, isOverdue: isOverdue(it, readAtMs) })),
    unknown,
  }
}

/** `status` is null for a log that is no store, and after a failure. */
export interface StoreReading {
  readonly status: StoreStatus | null
  readonly failure: string | null
}

interface Watched {
  reading?: StoreReading
  known?: Known
  /** Infinity during a reading. */
  dueMs: number
  ended?: Promise<void>
}

/** For those who ask again and again. It reads one store at a time, and a large one less often. */
export class StoreWatch {
  readonly #client: ClusterClient
  readonly #everyMs: number
  readonly #watched = new Map<string, Watched>()
  readonly #turn = new Semaphore(1)
  readonly #closing = new AbortController()

  /** @param client is closed with this object */
  constructor(client: ClusterClient, everyMs: number) {
    this.#client = client
    this.#everyMs = everyMs
  }

  /** The last reading; undefined until there is one. It starts the next if that is due. */
  look(name: string): StoreReading | undefined {
    const watched = this.#watched.get(name) ?? { dueMs: 0 }
    this.#watched.set(name, watched)
    if (this.#client.nowMs() >= watched.dueMs) watched.ended = this.#read(name, watched)
    return watched.reading
  }

  /** Resolves when the readings that {@link look} has started for these logs have ended. */
  async settled(names: readonly string[]): Promise<void> {
    for (const name of names) await this.#watched.get(name)?.ended
  }

  /** Forgets all other logs. */
  keepOnly(names: ReadonlySet<string>): void {
    for (const name of this.#watched.keys()) if (!names.has(name)) this.#watched.delete(name)
  }

  close(): Promise<void> {
    this.#closing.abort()
    return this.#client.close()
  }

  async #read(name: string, watched: Watched): Promise<void> {
    const client = this.#client
    watched.dueMs = Infinity
    await this.#turn.acquire()
    const startedMs = client.nowMs()
    try {
      this.#closing.signal.throwIfAborted()
      const readAtMs = client.io.clock.wallMs()
      watched.known = await readUnlessKnown(client, name, this.#closing.signal, watched.known)
      const { backlog } = watched.known
      watched.reading = {
        status: backlog && (await statusOf(client, backlog, readAtMs, watched.reading?.status)),
        failure: null,
      }
    } catch (error) {
      // Nothing but this reading is in doubt, and nobody waits who could be told.
      watched.reading = { status: null, failure: (error as Error).message }
    } finally {
      this.#turn.release()
    }
    // A time-out is no sign of a large store.
    const tookMs = watched.reading.failure === null ? client.nowMs() - startedMs : 0
    const restMs = Math.min(REST_FACTOR * this.#watched.size * tookMs, REST_MS_MAX)
    watched.dueMs = client.nowMs() + Math.max(this.#everyMs, restMs)
  }
}
