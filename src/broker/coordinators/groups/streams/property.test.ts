import { expect, test } from 'vitest'
import { Prng } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { seeds } from '../../../../../test/harness/depth.ts'
import { clusterOf, Harness, tasksIn, wordsOf } from './harness.fixture.ts'

/** A stream thread that does as it is told, as far as it hears. */
interface Thread {
  memberId: string
  processId: string
  readonly instanceId: string | null
  epoch: number
  has: string
  /** It names its tasks after a change and after an error. */
  mustReport: boolean
}

const TASK_COUNT = 10

function beat(core: Harness, thread: Thread, isLost: boolean): void {
  const { memberId, processId, instanceId, epoch } = thread
  const answer =
    epoch === 0
      ? core.enter(memberId, { processId, instanceId, rebalanceTimeoutMs: 1e9 })
      : core.beat(memberId, epoch, thread.mustReport ? thread.has : null, { instanceId })
  thread.mustReport = true
  if (isLost || answer === 'error 15') return
  if (answer === 'error 110') return void Object.assign(thread, { epoch: 0, has: '/' })
  expect(answer).not.toMatch(/error/)
  const tasks = tasksIn(core.last)
  thread.epoch = core.last.memberEpoch
  thread.mustReport = tasks !== null
  if (tasks !== null) thread.has = wordsOf(tasks)
}

const words = (text = ''): string[] => text.match(/\w+/g) ?? []

function checkThreads(threads: readonly Thread[]): string[] {
  const active = threads.flatMap(({ has }) => words(has.split('/')[0]))
  const places = threads.flatMap((it) => words(it.has).map((task) => `${it.processId} ${task}`))
  expect([...new Set(active)]).toEqual(active)
  expect([...new Set(places)]).toEqual(places)
  return active
}

test.each(seeds(3, 30, 5_000))(
  'no task is active twice or twice in one process, and all run in the end (seed %i)',
  (seed) => {
    const random = new Prng(seed)
    const below = (end: number): number => Math.floor(random.float() * end)
    const settings = {
      'group.streams.num.standby.replicas': String(below(3)),
      'group.streams.assignment.interval.ms': String(below(2) * 300),
      'group.streams.initial.rebalance.delay.ms': String(below(2) * 300),
    }
    let core = new Harness(clusterOf(settings, { in: 5, again: 5, store: 5 }))
    const threads = Array.from({ length: 6 }, (_, index): Thread => {
      const ids = { memberId: `m${index}`, instanceId: index < 3 ? `i${index}` : null }
      return { ...ids, processId: `p${below(3)}`, epoch: 0, has: '/', mustReport: true }
    })
    for (let round = 0; round < 250; round++) {
      const thread = threads[below(threads.length)] as Thread
      const { memberId, instanceId } = thread
      const event = below(100)
      if (event < 12) {
        core.beat(memberId, instanceId === null || event < 3 ? -1 : -2, null, { instanceId })
        const processId = event % 2 === 0 ? thread.processId : `p${below(3)}`
        Object.assign(thread, { memberId: `n${round}`, processId, epoch: 0, has: '/' })
      } else if (event < 14) core = core.moved()
      else if (event < 24) core.advance(150)
      else {
        core.appendError = event < 28 ? errorCodes.COORDINATOR_NOT_AVAILABLE : 0
        beat(core, thread, event >= 85)
        core.appendError = 0
      }
      checkThreads(threads)
    }
    for (let round = 0; round < 8; round++) {
      core.advance(300)
      for (const thread of threads) beat(core, thread, false)
    }
    expect(checkThreads(threads)).toHaveLength(TASK_COUNT)
    expect(core.streams.state).toBe('Stable')
    core.checkReplay()
  },
)
