/**
 * The public functions of `highwater/log/replicated`: `openLog`, `openStateMachine`,
 * `checkStateMachine` and `openStore`. They use the real clock and network.
 */
import { inMicrotask, nodeClientIo, withProcessKeptAlive } from '#foundation/io'
import { LogError } from '#storage/log'
import type { ClusterClient } from '#client'
import { sharedClient, TEST_CLOCK, TEST_CLUSTER } from '#client/options'
import type { WithTestClock, WithTestCluster } from '#client/options'
import { emitOrWarn, instrumentCommits } from '#libraries/state-machine'
import type { MachineCheck, StateOf } from '#libraries/state-machine'
import type { ReadableStore } from '#libraries/store'
import type { Log, OpenLogOptions, StateMachine, StateMachineOptions } from '../api.ts'
import { checkMachine } from '../check.ts'
import { ReplicatedLog } from '../log.ts'
import { openReplicatedStore } from '../open-store.ts'
import type { Store, StoreOptions, StoreSeams } from '../open-store.ts'
import type {
  ReadOnlyHistory,
  ReadOnlyHistoryOptions,
  ReadOnlyLog,
  ReadOnlyMachineOptions,
  ReadOnlyOptions,
  ReadOnlyStateMachine,
} from '../read-only/api.ts'
import { hasRules, ReadOnlyMachine } from '../read-only/state-machine.ts'
import { ReplicatedMachine } from '../state-machine.ts'
import {
  checkOpenOptions,
  HISTORY_OPTIONS,
  LOG_OPTIONS,
  MACHINE_OPTIONS,
  STORE_OPTIONS,
} from './options.ts'

/** A call outlasts several requests that get no answer. */
const REQUEST_TIMEOUT_MS = 10_000

/** As the last signature. TypeScript takes the first for options of type `any`. */
export function openLog(name: string, options: OpenLogOptions): Promise<Log>
/** Opens a log that exists, and writes nothing. Also rejects with LogError NOT_FOUND. */
export function openLog(name: string, options: ReadOnlyOptions): Promise<ReadOnlyLog>
/**
 * Opens the log `name` in a cluster, and creates its topics `name` and `name.meta` if it is new.
 *
 * Rejects with LogError INVALID (options), UNAVAILABLE, NOT_ALLOWED, UNSUITABLE (a topic could lose
 * records), FENCED (another exclusive writer has come meanwhile), ABORTED.
 */
export function openLog(name: string, options: OpenLogOptions): Promise<Log>
export async function openLog(
  name: string,
  options: OpenLogOptions | ReadOnlyOptions,
): Promise<ReadOnlyLog> {
  checkOpenOptions(name, options, LOG_OPTIONS)
  const { allowUnflushed = false } = options as OpenLogOptions
  const log = await withProcessKeptAlive(() =>
    ReplicatedLog.open(clientFor(options), name, { ...options, allowUnflushed }),
  )
  keepAliveWhileOpen(log, options)
  return options.readOnly ? log : instrumentCommits(log, 'commitAll', name, 'client')
}

/** As the last signature. TypeScript takes the first for options of type `any`. */
export function openStateMachine<
  State extends object,
  Change,
  Result = void,
  Previous extends object = State,
  Input = Change,
  AutoUpgrade extends boolean = true,
>(
  name: string,
  options: StateMachineOptions<State, Change, Result, Previous, Input> & {
    readonly autoUpgrade?: AutoUpgrade | undefined
  },
): Promise<StateMachine<StateOf<State, Previous, AutoUpgrade>, Input, Result, Change>>
/**
 * Follows the state of a log that exists. It never upgrades the log, and stores nothing but the positions
 * of its named readers. Also rejects with LogError NOT_FOUND.
 */
export function openStateMachine<
  State extends object,
  Change,
  Result = void,
  Previous extends object = State,
  Input = Change,
  AutoUpgrade extends boolean = true,
>(
  name: string,
  options: ReadOnlyMachineOptions<State, Change, Result, Previous, Input> & {
    readonly autoUpgrade?: AutoUpgrade | undefined
  },
): Promise<ReadOnlyStateMachine<StateOf<State, Previous, AutoUpgrade>, Change, Result>>
/** The same without `initial` and `apply`: gives changes and named readers, and no state. */
export function openStateMachine<Change = unknown>(
  name: string,
  options: ReadOnlyHistoryOptions<Change>,
): Promise<ReadOnlyHistory<Change>>
/**
 * Opens the log `name` as {@link openLog} does. Then loads its newest undamaged snapshot, applies the
 * changes after it, upgrades the log if the program has a newer version, and goes on applying the
 * changes that any instance commits.
 *
 * Rejects with the errors of `openLog`, and with LogError CORRUPT if damage hides a part of the state,
 * FAILED if `apply` or a format throws at what is stored, OUTDATED if the log has a newer version,
 * DIVERGED if the rules have changed within a version, and INVALID if `migrate` throws or `previous`
 * is missing. Nothing is removed then.
 */
export function openStateMachine<
  State extends object,
  Change,
  Result = void,
  Previous extends object = State,
  Input = Change,
  AutoUpgrade extends boolean = true,
>(
  name: string,
  options: StateMachineOptions<State, Change, Result, Previous, Input> & {
    readonly autoUpgrade?: AutoUpgrade | undefined
  },
): Promise<StateMachine<StateOf<State, Previous, AutoUpgrade>, Input, Result, Change>>
export async function openStateMachine(
  name: string,
  options: StateMachineOptions<object, unknown, unknown> | ReadOnlyOptions,
): Promise<ReadOnlyHistory> {
  if (options?.readOnly === true) return openReadOnly(name, options)
  checkOpenOptions(name, options, MACHINE_OPTIONS)
  const client = clientFor(options)
  const machine = await withProcessKeptAlive(() => ReplicatedMachine.open(client, name, options))
  keepAliveWhileOpen(machine.log, options)
  return instrumentCommits(machine, 'commit', name, 'client')
}

async function openReadOnly(name: string, options: ReadOnlyOptions): Promise<ReadOnlyHistory> {
  checkOpenOptions(name, options, hasRules(options) ? MACHINE_OPTIONS : HISTORY_OPTIONS)
  const client = clientFor(options)
  const machine = await withProcessKeptAlive(() => ReadOnlyMachine.open(client, name, options))
  keepAliveWhileOpen(machine.log, options)
  return machine
}

/**
 * Tries a program on a log, which may be in use, and writes nothing: replays it, and migrates the
 * state in memory. Rejects as opening and upgrading would, and with LogError NOT_FOUND.
 */
export async function checkStateMachine<
  State extends object,
  Change,
  Result = void,
  Previous extends object = State,
  Input = Change,
>(
  name: string,
  options: StateMachineOptions<State, Change, Result, Previous, Input>,
): Promise<MachineCheck<State>> {
  checkOpenOptions(name, options, MACHINE_OPTIONS)
  return withProcessKeptAlive(() => checkMachine<State>(clientFor(options), name, options))
}

/**
 * Opens the store `name` in a cluster, and creates it if it is new. `Tables` maps each
 * table's name to the type of its values. Any number of programs may have it open.
 *
 * Rejects with the errors of `openLog`, and with LogError NOT_FOUND (see `create`), UNSUITABLE (the log
 * is no store's), CORRUPT, OUTDATED (it needs a newer Highwater).
 */
export function openStore<Tables = Record<string, unknown>, Event = unknown>(
  name: string,
  options: StoreOptions<Tables, Event> & { readonly readOnly?: false | undefined },
): Promise<Store<Tables, Event>>
/** With `readOnly`: follows a store that exists. */
export function openStore<Tables = Record<string, unknown>, Event = unknown>(
  name: string,
  options: StoreOptions<Tables, Event>,
): Promise<ReadableStore<Tables, Event>>
export async function openStore(name: string, unchecked: object): Promise<object> {
  const options = unchecked as StoreOptions<Record<string, unknown>> &
    (OpenLogOptions | ReadOnlyOptions)
  checkOpenOptions(name, options, STORE_OPTIONS)
  const client = clientFor(options)
  const store = await withProcessKeptAlive(() =>
    openReplicatedStore(client, name, options, seamsOf(options)),
  )
  keepAliveWhileOpen(store.log, options)
  return options.readOnly ? store : instrumentCommits(store, 'transact', name, 'client')
}

function seamsOf(options: object) {
  return (options as WithTestCluster<StoreSeams>)[TEST_CLUSTER]
}

/** A log in a simulated world stands still when that ends, and would never close. */
function keepAliveWhileOpen(log: { readonly closed: Promise<unknown> }, options: object): void {
  if (seamsOf(options)?.newIo === undefined) void withProcessKeptAlive(() => log.closed)
}

/** Connects to nothing yet. */
function clientFor(options: (OpenLogOptions | ReadOnlyOptions) & WithTestClock): ClusterClient {
  const io = nodeClientIo()
  const clock = options[TEST_CLOCK] ?? io.clock
  const timeoutMs = Math.min(options.timeoutMs ?? Infinity, REQUEST_TIMEOUT_MS)
  try {
    const simulated = seamsOf(options)?.newIo?.()
    const isSimulated = simulated !== undefined
    const settings = {
      io: { ...io, clock, ...simulated, disk: io.disk },
      clientId: 'highwater-log',
      timeoutMs,
      isSimulated,
    }
    const client = sharedClient('open a log', options, settings)
    client.onWarning = (message) =>
      inMicrotask(() =>
        emitOrWarn({ level: 'warn', event: 'log.cluster.warning', message }, options.onEvent),
      )
    return client
  } catch (error) {
    throw new LogError('INVALID', (error as Error).message, error)
  }
}
