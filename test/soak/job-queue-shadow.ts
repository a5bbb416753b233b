/** What the soak of the job queue has been told, what its workers have done, and what must hold. */
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { nodeClientIo } from '#foundation/io'
import { TEST_CLOCK } from '#client/options'
import type { DeadLetter, JobStatus, QueueOptions } from '#libraries/queue/package'

export const SCHEDULE = ['tick', { everyMs: 1_000 }] as const

export interface SoakJob {
  /** Each call of `add` or `schedule` has another, which tells a second job from a repeat of the first. */
  readonly number: number
  readonly kind: 'quick' | 'slow' | 'flaky' | 'final'
  /** By the true time. */
  readonly dueMs: number
}

/** A line of the file `runs`. A quick job writes it at its start, and the others at their end. */
export interface Run {
  readonly id: string
  readonly number: number
  /** How long before its due time it has started. */
  readonly earlyMs: number
}

/** For a program on a machine whose clock is off by so much. */
export function optionsFor(brokers: string, offMs: number): QueueOptions<SoakJob> {
  const clock = { [TEST_CLOCK]: { ...nodeClientIo().clock, wallMs: () => Date.now() + offMs } }
  return { brokers, partitions: 3, ...clock }
}

export class Shadow {
  /** The ids of the jobs that must end, as done or as dead letters. */
  readonly confirmed = new Set<string>()
  readonly #file: string
  /** By id: the size of the file when `cancel` said true. Infinity after a call that has failed. */
  readonly #cancelled = new Map<string, number>()

  /** @param folder lies on none of the nodes' disks */
  constructor(folder: string) {
    this.#file = join(folder, 'runs')
    writeFileSync(this.#file, '')
  }

  /** Grows with each run. */
  get position(): number {
    return statSync(this.#file).size
  }

  runsFrom(position: number): Run[] {
    const lines = readFileSync(this.#file).subarray(position).toString().split('\n').slice(0, -1)
    return lines.map((line) => JSON.parse(line) as Run)
  }

  /** @param answer null if the call has failed */
  noteCancel(id: string, answer: boolean | null): void {
    if (answer !== false) this.#cancelled.set(id, answer === null ? Infinity : this.position)
  }

  /** Throws while a confirmed job is neither done, dead nor cancelled. */
  checkAllEnded(letters: ReadonlyArray<DeadLetter<SoakJob>>): void {
    const ended = new Set([...this.runsFrom(0), ...letters].map(({ id }) => id))
    const missing = [...this.confirmed].filter((id) => !ended.has(id) && !this.#cancelled.has(id))
    if (missing.length > 0) {
      throw new Error(`${missing.length} confirmed jobs are missing, first ${missing[0]}`)
    }
  }

  /** Takes what `get` says about jobs that have ended. */
  checkStates(
    ids: readonly string[],
    answers: ReadonlyArray<JobStatus | null>,
    letters: ReadonlyArray<DeadLetter<SoakJob>>,
  ): void {
    const [done, dead] = [this.runsFrom(0), letters].map(
      (jobs) => new Set(jobs.map(({ id }) => id)),
    )
    for (const [index, id] of ids.entries()) {
      const state = answers[index]?.state
      const isRight = (state === 'done' && done?.has(id)) || (state === 'dead' && dead?.has(id))
      if (!isRight) throw new Error(`get says that ${id} is ${state}`)
    }
  }

  /** Throws if a job has run that must not. Returns the counts. */
  judge(letters: ReadonlyArray<DeadLetter<SoakJob>>): string {
    const runs = this.runsFrom(0)
    const numbers = new Map<string, number | undefined>()
    const dead = letters.map(({ id, value }) => ({ id, number: value?.number }))
    for (const { id, number } of [...runs, ...dead]) {
      if ((numbers.get(id) ?? number) !== number) throw new Error(`${id} has made two jobs`)
      numbers.set(id, number)
    }
    const early = runs.find(({ earlyMs }) => earlyMs > 1)
    if (early) throw new Error(`${early.id} has started ${early.earlyMs} ms too soon`)
    const bytes = readFileSync(this.#file)
    const cancelled = [...this.#cancelled].filter(([, position]) => position < Infinity)
    for (const [id, position] of cancelled) {
      if (bytes.includes(`"${id}"`, position)) throw new Error(`${id} has run after its cancel`)
    }
    const done = new Set(runs.map(({ id }) => id))
    const innocent = letters.filter(({ value }) => value?.kind !== 'final')
    // That takes five interruptions of one job, which is possible and rare.
    if (innocent.length > done.size / 1_000) {
      throw new Error(`${innocent.length} healthy jobs are dead letters`)
    }
    const countOf = (prefix: string): number =>
      [...done].filter((it) => it.startsWith(prefix)).length
    return (
      `${this.confirmed.size} jobs confirmed, ${done.size} done (${countOf('order-')} own ids, ` +
      `${countOf('tick@')} due times), ${cancelled.length} cancelled, ${letters.length} dead letters ` +
      `(${innocent.length} by interruptions); 0 lost, 0 made two jobs, 0 early; ` +
      `${runs.length - done.size} runs were repeats`
    )
  }
}
