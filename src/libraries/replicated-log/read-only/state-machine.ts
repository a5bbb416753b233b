/**
 * Follows a replicated state machine read-only. Implements {@link ReadOnlyStateMachine}, which
 * documents the members, and `ReadOnlyHistory` for a program that passes no `apply`. It has no code
 * that stores snapshots, upgrades, fingerprints or the reason for a stop.
 */
import { LogError } from '#storage/log'
import type { ClusterClient } from '#client'
import {
  AppliedState,
  defineBuiltIn,
  defineMachine,
  disableWriteMethods,
  History,
  keepHeader,
  MachineStatus,
  receiveSnapshot,
  RuleCheck,
  ShellWithReaders,
  shownStateOf,
} from '#libraries/state-machine'
import type {
  BuiltInMachine,
  ReadSnapshot,
  ShownState,
  SnapshotReader,
} from '#libraries/state-machine'
import type { LogSettings, MachineSettings } from '../api.ts'
import { abortable } from '../errors.ts'
import { Follower } from '../follower.ts'
import { ReplicatedLog } from '../log.ts'
import type { Batch } from '../partition/reader.ts'
import { openStorage } from '../storage/open.ts'
import type { LogStorage } from '../storage/open.ts'
import type { ReadOnlyStateMachine } from './api.ts'
import { LogVersions } from './log-versions.ts'
import type { DecodeOptions } from './log-versions.ts'

export function hasRules(settings: object): boolean {
  return ['initial', 'apply'].some((name) => Reflect.get(settings, name) !== undefined)
}

export class ReadOnlyMachine<State extends object, Change>
  extends ShellWithReaders<State, Change, unknown>
  implements ReadOnlyStateMachine<State, Change>
{
  readonly log: ReplicatedLog
  readonly #storage: LogStorage
  readonly #applied: AppliedState | LogVersions
  readonly #status: MachineStatus
  readonly #follower: Follower
  readonly #history: History<Change>
  #shown: ShownState | null = null

  private constructor(storage: LogStorage, applied: AppliedState | LogVersions) {
    const log = new ReplicatedLog(storage)
    const status = new MachineStatus(`'${log.name}'`, storage.records.client.io.clock)
    const history = new History<Change>(
      {
        log,
        applied,
        sync: () => this.sync(),
        waitFor: (offset, signal) => status.until(() => applied.end > offset, signal),
      },
      storage.retention,
    )
    const state = () => this.#state()
    // Only the state needs a migration, so the other two must not wait for one, nor fail with it.
    const shown = {
      get state() {
        return state()
      },
      get end() {
        return applied.end
      },
      get version() {
        return applied instanceof AppliedState ? applied.versionAtOpening : applied.version
      },
    }
    const sync = (signal?: AbortSignal) => this.#follower.sync(log, signal)
    super({ status, history, shown: () => shown, sync, close: () => this.#close() })
    this.log = log
    this.#storage = storage
    this.#applied = applied
    this.#status = status
    this.#history = history
    this.#follower = new Follower(storage, {
      status,
      applied,
      loadSnapshot: () => this.#loadSnapshot(),
      apply: (batches) => this.#apply(batches),
      fail: (error) => this.#fail(error),
    })
    disableWriteMethods(this, ['commit', 'snapshot', 'erase', 'upgrade', 'removeReader'])
  }

  /** The machine owns the client, which has all its seams, and ends it. Rejects with LogError. */
  static async open<State extends object, Change, Result = void, Previous = State, Input = Change>(
    client: ClusterClient,
    name: string,
    settings:
      | MachineSettings<State, Change, Result, Previous, Input>
      | (LogSettings & DecodeOptions),
  ): Promise<ReadOnlyMachine<State, Change>> {
    const applied = hasRules(settings)
      ? new AppliedState(defineMachine(`'${name}'`, settings))
      : new LogVersions(name, settings)
    return ReadOnlyMachine.#open(client, name, settings, applied)
  }

  /** The same for one of Highwater's own machines. */
  static async openBuiltIn<State extends object, Change>(
    client: ClusterClient,
    name: string,
    settings: LogSettings,
    machine: BuiltInMachine<State, Change>,
  ): Promise<ReadOnlyMachine<State, Change>> {
    const applied = new AppliedState(defineBuiltIn(`'${name}'`, machine))
    return ReadOnlyMachine.#open(client, name, settings, applied)
  }

  static async #open<State extends object, Change>(
    client: ClusterClient,
    name: string,
    settings: LogSettings,
    applied: AppliedState | LogVersions,
  ): Promise<ReadOnlyMachine<State, Change>> {
    const storage = await openStorage(client, name, {
      ...settings,
      readOnly: true,
      isMachine: true,
    })
    const machine = new ReadOnlyMachine<State, Change>(storage, applied)
    try {
      await abortable(settings.signal, () => machine.#replay())
      storage.manifests.prefetched = []
      return machine
    } catch (error) {
      await machine.close()
      throw error
    }
  }

  /** No part of {@link ReadOnlyStateMachine}. */
  get retention(): LogStorage['retention'] {
    return this.#storage.retention
  }

  #state(): object {
    const applied = this.#applied
    if (applied instanceof LogVersions) {
      const message = `Cannot read the state of '${this.log.name}': it was opened without initial and apply. Pass the writer's rules`
      throw new LogError('INVALID', message)
    }
    this.#shown = shownStateOf(applied, this.#shown ?? applied)
    return this.#shown.state
  }

  async #close(): Promise<void> {
    await this.#history.close()
    this.#status.markClosed()
    this.#follower.close()
    await this.log.close()
  }

  async #replay(): Promise<void> {
    const applied = this.#applied
    const { fingerprints, report, manifestsEndAtOpening } = this.#storage
    if (applied instanceof AppliedState) {
      const { definition } = applied
      applied.check = await fingerprints.checkNew(
        (all) => new RuleCheck(definition, all, report),
        manifestsEndAtOpening !== null,
      )
    }
    await this.#loadSnapshot(manifestsEndAtOpening)
    await this.#follower.start()
    if (applied instanceof LogVersions) return
    applied.check?.afterReplay('opening')
    // A `migrate` that throws fails the opening, as it does a writer's.
    this.#shown = shownStateOf(applied, applied)
  }

  async #loadSnapshot(provenEnd: number | null = null): Promise<void> {
    const applied = this.#applied
    const { snapshots, records } = this.#storage
    const load = async <T>(reader: SnapshotReader<T>, take: (found: ReadSnapshot<T>) => void) => {
      const snapshot = await snapshots.load(reader, Infinity, provenEnd)
      if (snapshot === null || this.#status.hasStopped) return
      take(snapshot)
      applied.lastEpoch = snapshot.lastEpoch
    }
    if (applied instanceof LogVersions) return load(keepHeader, (found) => applied.load(found))
    return load(
      (it) => receiveSnapshot(applied.definition, it, records.client.io.clock),
      (found) => applied.load(found),
    )
  }

  #apply(batches: readonly Batch[]): void {
    for (const { header, records } of batches) {
      this.#applied.lastEpoch = header.leaderEpoch
      for (const record of records) this.#applied.applyRecord(record)
    }
  }

  #fail(error: LogError): void {
    this.#status.failure = error
    this.#storage.report({ level: 'error', event: 'log.machine.stopped', message: error.message })
    this.#status.wake()
  }
}
