/**
 * Follows a state machine that another process may be writing, by loading its snapshot and
 * replaying its log. Implements the public interface {@link ReadOnlyStateMachine}, which documents
 * the members.
 */
import { CoalescingTask, LogError } from '#storage/log'
import {
  ChangeFeed,
  disableWriteMethods,
  isMet,
  MachineShell,
  MachineStatus,
  receiveSnapshot,
  shownStateOf,
} from '#libraries/state-machine'
import type { AppliedState, ShownState } from '#libraries/state-machine'
import type { ReadOnlyStateMachine } from './contracts.ts'
import type { OpenedReadOnlyLog } from './log.ts'

export class ReadOnlyMachine
  extends MachineShell<object, unknown, unknown>
  implements ReadOnlyStateMachine<object>
{
  readonly log: OpenedReadOnlyLog
  readonly #applied: AppliedState
  readonly #feed: ChangeFeed<unknown>
  readonly #syncTask = new CoalescingTask(() => this.#catchUp())
  /** The applied state, or a migrated copy if the program is ahead of the log. */
  #shown: ShownState
  /** True at the start, and when the writer has deleted changes that were not applied here yet. */
  #needsSnapshot = true
  /** It has failed when a record could not be applied, so that the state may be half changed. */
  readonly #status: MachineStatus

  /** Call {@link sync} next. */
  constructor(log: OpenedReadOnlyLog, applied: AppliedState) {
    const status = new MachineStatus(log.path, log.replaySource.clock)
    const history = new ChangeFeed({
      ...log.replaySource,
      log,
      applied,
      sync: () => this.sync(),
      waitFor: (offset, signal) => this.#awaitRecord(offset, signal),
      // Search the records, because a reader cannot use the time index, whose newest entries only
      // the writer has.
      async offsetAt(timeMs) {
        const { end } = applied
        for await (const it of log.iterate()) if (it.timestampMs >= timeMs) return it.offset
        return end
      },
    })
    super({
      status,
      history,
      shown: () => this.#shown,
      sync: () => this.#syncTask.request(),
      until: (isSo, signal) => this.#until(isSo, signal),
      close: () => this.#close(),
    })
    this.log = log
    this.#applied = applied
    this.#shown = applied
    this.#status = status
    this.#feed = history
    disableWriteMethods(this, [
      'commit',
      'snapshot',
      'erase',
      'upgrade',
      'openReader',
      'readers',
      'removeReader',
    ])
  }

  async #until(isSo: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    this.#feed.throwIfOver(signal)
    while (!isMet(isSo())) await this.#awaitRecord(this.appliedEnd, signal)
  }

  async #close(): Promise<void> {
    this.#feed.close()
    await this.#syncTask.idle()
    await this.log.close()
  }

  async #awaitRecord(offset: number, signal: AbortSignal | undefined): Promise<void> {
    try {
      await this.log.tail(offset, signal && { signal }).next()
    } catch (error) {
      // If the writer has deleted that record, the sync loads a snapshot.
      if (!(error instanceof LogError && error.code === 'OUT_OF_RANGE')) throw error
    }
    await this.sync({ signal })
  }

  async #catchUp(): Promise<void> {
    this.#status.throwIfFailed()
    await this.#replay()
    this.#shown = shownStateOf(this.#applied, this.#shown)
  }

  async #replay(): Promise<void> {
    const applied = this.#applied
    const { clock } = this.log.replaySource
    for (;;) {
      const snapshot = this.#needsSnapshot
        ? await this.log.readSnapshot((it) => receiveSnapshot(applied.definition, it, clock))
        : null
      if (snapshot !== null) this.#change(() => applied.load(snapshot))
      this.#needsSnapshot = false
      try {
        for await (const record of this.log.iterate(applied.end)) {
          this.#change(() => applied.applyRecord(record))
        }
        return
      } catch (error) {
        const isOutOfRange = error instanceof LogError && error.code === 'OUT_OF_RANGE'
        this.#needsSnapshot = isOutOfRange && applied.end < this.log.start
        if (!this.#needsSnapshot) throw error
      }
    }
  }

  #change(work: () => unknown): void {
    try {
      work()
    } catch (error) {
      if (error instanceof LogError) this.#status.failure = error
      throw error
    }
  }
}
