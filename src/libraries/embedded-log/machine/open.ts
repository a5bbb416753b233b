/**
 * Opens a state machine on an embedded log, for writing or read-only: loads its snapshot, replays
 * the later changes and, if it may write, upgrades the log. `checkStateMachine` is a dry run of
 * that, which writes nothing.
 */
import {
  AppliedState,
  defineMachine,
  emitOrWarn,
  instrumentCommits,
  RuleCheck,
} from '#libraries/state-machine'
import type {
  LogIo,
  MachineCheck,
  MachineDefinition,
  OpenLogOptions,
  OptionNames,
  StateMachine,
  StateMachineOptions,
  StateOf,
} from '#libraries/state-machine'
import { explainFailedReplay } from '../losses/opening.ts'
import { ioOf, openForReading, openForWriting, validateOpenArguments } from '../open-log.ts'
import type {
  ReadOnlyMachineOptions,
  ReadOnlyOptions,
  ReadOnlyStateMachine,
} from '../read-only/contracts.ts'
import { ReadOnlyMachine } from '../read-only/state-machine.ts'
import { readFingerprint } from './fingerprint-file.ts'
import { OpenedMachine } from './state-machine.ts'

const MACHINE_OPTIONS: OptionNames<
  Omit<StateMachineOptions<object, unknown, unknown>, keyof OpenLogOptions>
> = {
  initial: true,
  apply: true,
  changeFormat: true,
  stateFormat: true,
  snapshotBytes: true,
  version: true,
  previous: true,
  migrate: true,
  schema: true,
  autoUpgrade: true,
  acceptDifference: true,
  skip: true,
  copyResults: true,
  keepChangesMs: true,
  readerLagMax: true,
}

/** Loads the state without a lock, and writes nothing. Another process may be the writer. */
export function openStateMachine<
  State extends object,
  Change,
  Result = void,
  Previous extends object = State,
  Input = Change,
  AutoUpgrade extends boolean = true,
>(
  path: string,
  options: ReadOnlyMachineOptions<State, Change, Result, Previous, Input> & {
    readonly autoUpgrade?: AutoUpgrade | undefined
  },
): Promise<ReadOnlyStateMachine<StateOf<State, Previous, AutoUpgrade>, Change, Result>>
/**
 * Opens the log in the directory `path` as `openLog` does. Then loads its newest uncorrupted
 * snapshot, applies the changes after it, and upgrades the log if the program has a newer version.
 *
 * Rejects with the errors of `openLog`, and with LogError CORRUPT if records that the state needs are
 * corrupt, FAILED if `apply` or a serializer throws on a stored record or snapshot, OUTDATED if the
 * log has a newer version, DIVERGED if the rules have changed within a version, and INVALID if
 * `migrate` throws or `previous` is missing. Nothing is removed then.
 */
export function openStateMachine<
  State extends object,
  Change,
  Result = void,
  Previous extends object = State,
  Input = Change,
  AutoUpgrade extends boolean = true,
>(
  path: string,
  options: StateMachineOptions<State, Change, Result, Previous, Input> & {
    readonly autoUpgrade?: AutoUpgrade | undefined
  },
): Promise<StateMachine<StateOf<State, Previous, AutoUpgrade>, Input, Result, Change>>
export async function openStateMachine(
  path: string,
  options: OpenLogOptions | ReadOnlyOptions,
): Promise<StateMachine<object, unknown, unknown> | ReadOnlyStateMachine<object>> {
  const definition = defineMachine(path, options)
  validateOpenArguments(path, options, MACHINE_OPTIONS)
  const machine = await openMachine(definition, options)
  return machine instanceof OpenedMachine
    ? instrumentCommits(machine, 'commit', path, 'internal')
    : machine
}

/** Opens a program's machine or a built-in one. The caller has validated the options. */
export async function openMachine(
  definition: MachineDefinition,
  options: OpenLogOptions | ReadOnlyOptions,
): Promise<OpenedMachine | ReadOnlyMachine> {
  const { path } = definition
  const applied = new AppliedState(definition)
  if (options.readOnly === true) return openReadOnly(applied, options)
  const log = await openForWriting(path, options, 'machine')
  try {
    applied.check = ruleCheckOf(applied.definition, log.io, options)
    const machine = new OpenedMachine(log, applied, options)
    await machine.start()
    return machine
  } catch (error) {
    // Ignore an error from `close`, so that it does not mask the original error.
    await log.close().catch(() => undefined)
    return explainFailedReplay(log.io.disk, path, error)
  }
}

/**
 * Tries a program on a log, which may be in use, and writes nothing: replays it, and migrates the
 * state in memory. Rejects as opening and upgrading would, and as `openLog` with `readOnly` does.
 */
export async function checkStateMachine<
  State extends object,
  Change,
  Result = void,
  Previous extends object = State,
  Input = Change,
>(
  path: string,
  options: StateMachineOptions<State, Change, Result, Previous, Input>,
): Promise<MachineCheck<State>> {
  const applied = new AppliedState(defineMachine(path, { ...options, autoUpgrade: true }))
  validateOpenArguments(path, options, MACHINE_OPTIONS)
  const machine = await openReadOnly(applied, { ...options, readOnly: true })
  await machine.close()
  return { logVersion: applied.version, state: machine.state as State, appliedEnd: applied.end }
}

async function openReadOnly(
  applied: AppliedState,
  options: ReadOnlyOptions,
): Promise<ReadOnlyMachine> {
  const { path } = applied.definition
  const io = ioOf(options, path)
  const explain = (error: unknown) => explainFailedReplay(io.disk, path, error)
  const machine = new ReadOnlyMachine(
    await openForReading(path, options, { io, isMachine: true }).catch(explain),
    applied,
  )
  applied.check = ruleCheckOf(applied.definition, io, options)
  await machine.sync().catch(explain)
  return machine
}

function ruleCheckOf(
  definition: MachineDefinition,
  { disk }: LogIo,
  options: OpenLogOptions | ReadOnlyOptions,
): RuleCheck {
  const stored = readFingerprint(disk, definition.path)
  return new RuleCheck(definition, stored === null ? [] : [stored], (event) =>
    emitOrWarn(event, options.onEvent),
  )
}
