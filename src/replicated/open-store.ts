/** Puts a store (`src/store`) on a replicated state machine. */
import { nullOnError } from '../client/index.ts'
import type { ClusterClient } from '../client/index.ts'
import type { ConnectionOptions } from '../client/options/index.ts'
import { LogError } from '../log/index.ts'
import type { BuiltInMachine } from '../machine/index.ts'
import { OpenedStore, settingsOf } from '../store/index.ts'
import type { AnyStore, StoreSettings } from '../store/index.ts'
import type { Log, LogSettings } from './api.ts'
import { asLogError } from './errors.ts'
import type { ReplicatedLog } from './log.ts'
import { ReadOnlyMachine } from './read-only/state-machine.ts'
import { ReplicatedMachine } from './state-machine.ts'
import { TIMEOUT_MS } from './storage/open.ts'

/** An unknown option is refused. */
export interface StoreOptions<Tables, Event = unknown>
  extends
    StoreSettings<Tables, Event>,
    ConnectionOptions,
    Omit<LogSettings, 'exclusive' | 'batchBytesMax'> {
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
}

/** The store owns the client, which has all its seams, and ends it. Rejects with LogError. */
export async function openReplicatedStore<Tables = Record<string, unknown>, Event = unknown>(
  client: ClusterClient,
  name: string,
  options: Omit<StoreOptions<Tables, Event>, keyof ConnectionOptions>,
): Promise<Store<Tables, Event> & { readonly log: ReplicatedLog }> {
  const settings = settingsOf(`'${name}'`, options)
  if (Reflect.get(options, 'exclusive')) {
    const message = `Cannot open ${settings.label}: it has no option 'exclusive'. All its instances may write`
    throw new LogError('INVALID', message)
  }
  const { timeoutMs = TIMEOUT_MS, compression, onEvent, signal } = options
  const open = async (rules: BuiltInMachine) => {
    const all = { timeoutMs, compression, onEvent, signal }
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
  const store: object = await OpenedStore.open(
    { settings, io: client.io, isShared: true, timeoutMs, onEvent, open, checkErasable },
    signal,
  )
  return store as Store<Tables, Event> & { readonly log: ReplicatedLog }
}
