/** What a pipeline must do once the faults have ended, on either log. */
import { present } from '#foundation/base'
import type { Prng } from '#foundation/base'
import type { Poller } from '../../poller.ts'
import type { Audit } from './audit.ts'
import type { Message, Run } from './model.ts'
import type { PipelineProgram } from './program.ts'
import type { PipelineScene } from './scene.ts'
import { NEVER_MS } from './work.ts'
import type { Work } from './work.ts'

const LOOK_MS = 500

export class Ending {
  readonly scene: PipelineScene
  readonly programs: readonly PipelineProgram[]
  readonly poller: Poller
  readonly prng: Prng
  readonly #audit: Audit | null

  constructor(
    scene: PipelineScene,
    programs: readonly PipelineProgram[],
    poller: Poller,
    audit: Audit | null,
  ) {
    this.scene = scene
    this.programs = programs
    this.poller = poller
    this.prng = scene.world.prng('ending')
    this.#audit = audit
  }

  get program(): PipelineProgram {
    return this.prng.pick(this.programs)
  }

  /** Waits until all programs are deployed as the scene says, and then for something that one sees. */
  until(what: string, isDone = (): boolean => true): Promise<void> {
    return this.poller.until(
      what,
      () => this.programs.every((it) => it.isResting && it.look() !== null) && isDone(),
    )
  }

  async transact(steps: (work: Work) => void): Promise<Run> {
    const last: { run: Run | null } = { run: null }
    await this.until('programs at rest')
    await this.poller.retry(
      'a transaction',
      async () => (last.run = await this.program.transact(steps)) !== null,
    )
    return present(last.run, 'It is confirmed')
  }

  /** Each message must be done, published, cancelled or discarded, unless its time never comes. */
  async drain(): Promise<void> {
    const { model } = this.scene
    const audit = this.#audit
    const isMissing = (it: Message): boolean =>
      model.isOpen(it) && !this.#isNeverDue(it) && !audit?.published.has(it)
    await this.transact(() => {})
    const whatIsMissing = async (): Promise<string | null> => {
      const isEmpty = this.programs.every((it) => it.look() === 0)
      if (!isEmpty) return 'the outboxes are not empty'
      await audit?.checkOutput()
      const message = model.sent.find(isMissing)
      return message ? `the message ${message.name} of ${message.outbox} is lost` : null
    }
    await this.poller.untilNothingIsMissing('drain', whatIsMissing, LOOK_MS)
    model.checkDiscards()
  }

  /** A message that fails holds up its own key, and no other. The distant timers are all still there. */
  async checkKeysAndTimers(): Promise<void> {
    const { scene } = this
    scene.failingKey = 'stuck'
    const { sent } = await this.transact((work) => {
      for (const timer of work.run.timers) if (this.#isNeverDue(timer)) work.cancel(timer)
      for (const key of ['stuck', 'stuck', 'free', 'free']) work.send('jobs', { key })
    })
    await this.until('a key beside one that fails', () => sent.at(-1)?.fate === 'done')
    scene.failingKey = null
    await this.drain()
  }

  #isNeverDue({ atMs = 0 }: Message): boolean {
    return atMs > this.scene.latestMs() + NEVER_MS / 2
  }
}
