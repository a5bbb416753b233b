/** Opens a store (`src/libraries/store`) on a replicated state machine in a cluster. */
import { LogError } from '#storage/log'
import { nullOnError } from '#client'
import type { ClusterClient } from '#client'
import type { ConnectionOptions } from '#client/options'
import type { BuiltInMachine } from '#libraries/state-machine'
import { OpenedStore, settingsOf } from '#libraries/store'
import type {
  AnyStore,
  InboxFunction,
  InboxOptions,
  InboxPosition,
  SeekOptions,
  StoreSettings,
  Topics,
} from '#libraries/store'
import type { Log, LogSettings } from './api.ts'
import { asLogError } from './errors.ts'
import type { ReplicatedLog } from './log.ts'
import { ReadOnlyMachine } from './read-only/state-machine.ts'
import { ReplicatedMachine } from './state-machine.ts'
import { TIMEOUT_MS } from './storage/open.ts'
import { loadTopics } from './topics/load.ts'

/** An unknown option is refused. */
export interface StoreOptions<Tables, Event = unknown>
  extends
    StoreSettings<Tables, Event>,
    ConnectionOptions,
    Omit<LogSettings, 'exclusive' | 'batchBytesMax'> {
  /**
   * By topic: the function that applies each of its committed records once. The records of all inboxes,
   * and the timers that they set, come in the order of their times, and each partition keeps its own order.
   * One that is left out keeps its positions. See docs/guides/store-and-topics.md.
   */
  readonly inboxes?:
    | Readonly<Record<string, InboxFunction<Tables> | InboxOptions<Tables>>>
    | undefined
  /** Follows a store that exists, and stores nothing but the positions of its subscribers. */
  readonly readOnly?: boolean | undefined
}

/**
 * Tables in memory that any number of programs share. Made by `openStore`. It keeps the process alive
 * until it is closed.
 */
export interface Store<Tables, Event = unknown> extends AnyStore<Tables, Event> {
  /** For reading. Never commit to it or truncate it. */
  readonly log: Log
  /**
   * Sets where the inbox of a topic goes on, for all instances, and resolves with the new positions. Records
   * that it goes back over count again. Rejects with LogError INVALID if the store has never read the topic,
   * or if the seek goes back without `ids`.
   */
  seek(topic: string, options: SeekOptions): Promise<InboxPosition[]>
}

/** What `highwater/testing` puts in place of the usual. */
export interface StoreSeams {
  /** The cluster's time, for timers. */
  readonly nowMs?: (() => number) | undefined
  /** A copy that is loaded already, because simulated time cannot wait for an `import()`. */
  readonly Store?: Pick<typeof OpenedStore, 'open'> | undefined
}

/** The store owns the client, which has all its seams, and ends it. Rejects with LogError. */
export async function openReplicatedStore<Tables = Record<string, unknown>, Event = unknown>(
  client: ClusterClient,
  name: string,
  options: Omit<StoreOptions<Tables, Event>, keyof ConnectionOptions>,
  { nowMs, Store = OpenedStore }: StoreSeams = {},
): Promise<Store<Tables, Event> & { readonly log: ReplicatedLog }> {
  const settings = settingsOf(`'${name}'`, options)
  if (Reflect.get(options, 'exclusive')) {
    const message = `Cannot open ${settings.label}: it has no option 'exclusive'. All its instances may write`
    throw new LogError('INVALID', message)
  }
  for (const topic of [...settings.inboxes.keys(), ...settings.outboxTopics.values()]) {
    if (topic !== name && topic !== `${name}.meta`) continue
    const message = `Cannot open ${settings.label}: '${topic}' is one of its own topics, so no inbox or outbox can use it. Give the store or the topic another name`
    throw new LogError('INVALID', message)
  }
  const { timeoutMs = TIMEOUT_MS, compression, onEvent, signal, allowUnflushed = false } = options
  const open = async (rules: BuiltInMachine) => {
    const all = { timeoutMs, compression, onEvent, signal, allowUnflushed }
    const machine = await (settings.isReadOnly
      ? ReadOnlyMachine.openBuiltIn(client, name, all, rules)
      : ReplicatedMachine.openBuiltIn(client, name, all, rules))
    return { machine, log: machine.log, retention: machine.retention }
  }
  const checkErasable = async (): Promise<void> => {
    // If no broker answers at once, the erasure itself retries, and says why it fails.
    const node = await nullOnError(client.any(), () => {}).catch((cause: unknown) => {
      throw asLogError(cause, `erase ${settings.label}`)
    })
    if (node === null || node.isHighwater) return
    const message = `Cannot erase ${settings.label}: its broker ${node.host}:${node.port} is Apache Kafka, which cannot remove deleted records from its files on request`
    throw new LogError('UNSUITABLE', message)
  }
  let loaded: Promise<Topics> | undefined
  const topics = () =>
    (loaded ??= loadTopics().then((Loaded) => new Loaded(client, name, compression)))
  const store: object = await Store.open(
    {
      settings,
      io: client.io,
      isShared: true,
      timeoutMs,
      onEvent,
      open,
      checkErasable,
      topics,
      nowMs,
    },
    signal,
  )
  return store as Store<Tables, Event> & { readonly log: ReplicatedLog }
}
