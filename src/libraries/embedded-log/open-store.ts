/**
 * `openStore`, which opens a store (tables with transactions) on an embedded log in a directory,
 * for writing or read-only. Also declares its options and its public type.
 */
import { LogError, META_PROPERTIES } from '#storage/log'
import {
  checkOptions,
  defineBuiltIn,
  instrumentCommits,
  TUNING_OPTIONS,
} from '#libraries/state-machine'
import type { BuiltInMachine, Log, OpenLogOptions, OptionNames } from '#libraries/state-machine'
import { missingStore, OpenedStore, settingsOf, STORE_OPTIONS } from '#libraries/store'
import type { AnyStore, ReadableStore, StoreSettings } from '#libraries/store'
import { hasEmbeddedLog } from './directory/internals.ts'
import { OpenedLog } from './log.ts'
import { openMachine } from './machine/open.ts'
import { ioOf, validateOpenArguments } from './open-log.ts'

/** An unknown option is refused. */
export interface StoreOptions<Tables, Event = unknown>
  extends
    StoreSettings<Tables, Event>,
    Pick<
      OpenLogOptions,
      'segmentBytes' | 'blockingFlush' | 'journalBytes' | 'compression' | 'onEvent' | 'io'
    > {
  /**
   * Opens although confirmed transactions are missing or damaged, and deletes all from this offset on.
   * It has an effect only if it is the offset that the error CORRUPT names. Remove it after one opening.
   */
  readonly acceptLossFrom?: number | undefined
  /**
   * Opens the store without a lock and without subscribers, and writes nothing. Its rows change only
   * during `sync`.
   */
  readonly readOnly?: boolean | undefined
}

/** Tables in memory that survive crashes. Made by `openStore`. */
export interface Store<Tables, Event = unknown> extends AnyStore<Tables, Event> {
  /** For backups, `recovery` and `stats()`. Never append to it or truncate it. */
  readonly log: Log
}

const LOG_OPTIONS: OptionNames<Omit<StoreOptions<object>, keyof typeof STORE_OPTIONS>> = {
  segmentBytes: true,
  blockingFlush: true,
  journalBytes: true,
  compression: true,
  onEvent: true,
  io: true,
  acceptLossFrom: true,
  readOnly: true,
}

/**
 * Opens the store in the directory `path`, and creates it if it is new. `Tables` maps each table's
 * name to the type of its values. One process at a time may write it.
 *
 * Rejects with the errors of `openLog`, and with LogError NOT_FOUND (see `create`), UNSUITABLE (the log
 * is no store's), CORRUPT, OUTDATED (it needs a newer Highwater).
 */
export function openStore<Tables = Record<string, unknown>, Event = unknown>(
  path: string,
  options: StoreOptions<Tables, Event> & { readonly readOnly?: false | undefined },
): Promise<Store<Tables, Event>>
/** With `readOnly`: loads a store that exists. Another process may be the writer. */
export function openStore<Tables = Record<string, unknown>, Event = unknown>(
  path: string,
  options: StoreOptions<Tables, Event>,
): Promise<ReadableStore<Tables, Event>>
export async function openStore(path: string, options: object): Promise<object> {
  const settings = settingsOf(path, options)
  if (settings.inboxes.size + settings.outboxTopics.size > 0) {
    const message = `Cannot open ${settings.label}: only a store on a cluster has inboxes, and outboxes to a topic. Move it there with 'highwater log move', and open it with highwater/log/replicated`
    throw new LogError('INVALID', message)
  }
  checkOptions(`open ${settings.label}`, options, {
    ...STORE_OPTIONS,
    ...LOG_OPTIONS,
    ...TUNING_OPTIONS,
  })
  const ofLog: OpenLogOptions = Object.fromEntries(
    Object.entries(options).filter(([name]) => name in LOG_OPTIONS),
  )
  validateOpenArguments(path, ofLog, LOG_OPTIONS)
  const io = ioOf(ofLog, path)
  // Only a directory with no trace of a log is a missing store. One that has lost its log is
  // opened, and gets the error about that loss.
  if (
    !settings.mayCreate &&
    !io.disk.exists(`${path}/${META_PROPERTIES}`) &&
    !hasEmbeddedLog(io.disk, path)
  )
    throw missingStore(path)
  const open = async (rules: BuiltInMachine) => {
    const machine = await openMachine(defineBuiltIn(path, rules), ofLog)
    const { log } = machine
    return { machine, log, retention: log instanceof OpenedLog ? log.retention : null }
  }
  const store = await OpenedStore.open({
    settings,
    io,
    isShared: false,
    timeoutMs: Infinity,
    onEvent: ofLog.onEvent,
    open,
  })
  return settings.isReadOnly ? store : instrumentCommits(store, 'transact', path, 'internal')
}
