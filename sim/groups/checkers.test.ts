/**
 * Each checker of the groups profile fires on a history that breaks its rule, and lets the nearest
 * lawful one pass. The mutation tests show the same for whole runs, and `seeds.test.ts` has the seeds.
 */
import { describe, expect, test } from 'vitest'
import { Commits } from './consumer/commits.ts'
import { isFormer, Owners } from './consumer/owners.ts'
import type { Holding } from './consumer/owners.ts'
import { Jobs } from './share/jobs.ts'
import type { Delivery } from './share/jobs.ts'
import { checkTasks } from './streams/tasks.ts'
import { asStandby } from './streams/topology.ts'

const KEY = 'orders:0'

describe('owners', () => {
  const memberOf = (name: string, isSure = true) => {
    const fixed = { isClassic: false, instanceId: null, coordinatorEpoch: 0 }
    return { name, memberId: name, epoch: 2, isSure, ...fixed }
  }

  test('two members have one partition, once the leases of both last', () => {
    const [owners, a, b] = [new Owners(), memberOf('a', false), memberOf('b')]
    owners.take(a, KEY, 1, 0)
    owners.take(b, KEY, 3, 2)
    owners.confirm(b)
    a.isSure = true
    expect(() => owners.confirm(a)).toThrow('one owner: orders:0 belongs to a at epoch 2 and to b')
  })

  test('an owner is a former one when another has its partition, unless its epoch is still current', () => {
    const [owners, a] = [new Owners(), memberOf('a')]
    owners.take(a, KEY, 1, 0)
    const holding = owners.all[0] as Holding
    owners.take(memberOf('earlier, with a slow answer'), KEY, 2, 0)
    expect(isFormer(holding, 2)).toBe(false)
    owners.take(memberOf('later'), KEY, 3, 2)
    expect(isFormer(holding, 2)).toBe(true)
    holding.state = 'givenUp'
    expect(isFormer(holding, 2)).toBe(false)
    a.epoch = 3
    expect(isFormer(holding, 2)).toBe(true)
  })
})

describe('tasks', () => {
  const STANDBY = asStandby(KEY)
  const threadOf = (processId: string, ...held: string[]) => {
    return { name: `a thread of ${processId}`, epoch: 2, processId, isSure: true, held }
  }

  test.for([
    [KEY, 'q', KEY, 'active twice'],
    [KEY, 'p', STANDBY, 'twice in a process'],
    [STANDBY, 'p', KEY, 'twice in a process'],
    [STANDBY, 'p', STANDBY, 'twice in a process'],
  ] as const)('p has %s and %s has %s, while both leases last', ([own, process, theirs, name]) => {
    const [a, b] = [threadOf('p', own), threadOf(process, theirs)]
    checkTasks(a, [a, { ...b, isSure: false }])
    checkTasks({ ...a, isSure: false }, [b])
    expect(() => checkTasks(a, [a, b])).toThrow(name)
  })

  test('other processes may have standbys of a task, and its own thread may not', () => {
    const all = [threadOf('p', KEY), threadOf('q', STANDBY), threadOf('r', STANDBY)]
    for (const thread of all) checkTasks(thread, all)
    const both = threadOf('p', KEY, STANDBY)
    expect(() => checkTasks(both, [both])).toThrow('twice in a process')
  })
})

describe('commits', () => {
  test('an acknowledged commit is lost', () => {
    const commits = new Commits()
    commits.stored(commits.begin(KEY, 'unsure', 0), 1)
    commits.stored(commits.begin(KEY, 'unsure', 2), 4)
    commits.saw(KEY, 0, 3)
    commits.saw(KEY, 1, 5)
    expect(() => commits.saw(KEY, 0, 5)).toThrow('commit lost')
    expect(() => commits.saw(KEY, -1, 5)).toThrow('commit lost')
  })

  test('an offset comes from no commit, from an open transaction, or from a refused commit', () => {
    const commits = new Commits()
    expect(() => commits.saw(KEY, 0, 0)).toThrow('nobody has committed')
    const commit = commits.begin(KEY, 'open', 0)
    expect(() => commits.saw(KEY, 0, 1)).toThrow('that commit is open')
    commit.outcome = 'unsure'
    commits.saw(KEY, 0, 1)
    expect(() => commits.refused(commit)).toThrow('that commit is refused')
  })
})

describe('jobs', () => {
  /** One record, which may be delivered three times. Each delivery takes place 10 ms after the last. */
  function oneJob(mayBeCommitted = true) {
    const plan = { members: 2, lockMs: 15, deliveryLimit: 3, hasDeadLetters: true }
    const jobs = new Jobs({ ...plan, isReadCommitted: true })
    const job = jobs.create(KEY, 0, false, mayBeCommitted)
    const deliver = (count: number, tenure = 'first', end: Partial<Delivery> = {}): Delivery => {
      const askedMs = 10 * (job.deliveries.length + 1)
      const times = {
        askedMs,
        answeredMs: askedMs + 1,
        lockEndMs: askedMs + 15,
        storedMs: Infinity,
      }
      const delivery = {
        job,
        offset: 0,
        count,
        member: 'm',
        tenure,
        verdict: null,
        ...times,
        ...end,
      }
      jobs.delivered(delivery)
      return delivery
    }
    const finish = (letters: number[] | null, values = new Map([[0, job.value]])): void =>
      jobs.checkFinished(KEY, values, letters && new Set(letters))
    return { jobs, deliver, finish }
  }

  test.for(['accept', 'reject'] as const)('a record comes again after %s', (verdict) => {
    const { deliver } = oneJob()
    deliver(1, 'first', { verdict })
    deliver(2, 'second', { verdict, storedMs: 25 })
    expect(() => deliver(3, 'third')).toThrow('done is done')
  })

  test('only a failover repeats a count, and not that of a stored release or of the last delivery', () => {
    const { deliver } = oneJob()
    deliver(1)
    expect(() => deliver(1)).toThrow('delivery count')
    deliver(1, 'second', { verdict: 'release', storedMs: 25 })
    expect(() => deliver(1, 'third')).toThrow('delivery count')
    deliver(3, 'third')
    expect(() => deliver(3, 'fourth')).toThrow('delivery limit')
    expect(() => deliver(4, 'fourth')).toThrow('delivery limit')
  })

  test('a record is delivered while it is locked', () => {
    const { jobs, deliver } = oneJob()
    const first = deliver(1)
    deliver(2)
    jobs.checkLock({ ...first, lockEndMs: 20 })
    expect(() => jobs.checkLock(first)).toThrow('one holder')
  })

  test('an aborted record is delivered, or one that nobody wrote', () => {
    expect(() => oneJob(false).deliver(1)).toThrow('aborted record')
    const { jobs, deliver, finish } = oneJob()
    deliver(1)
    expect(() => finish(null, new Map())).toThrow('aborted record')
    expect(() => jobs.find(KEY, 'job 7')).toThrow('made up')
  })

  test('a record is skipped, unless lost answers have used up its deliveries', () => {
    const { jobs, deliver, finish } = oneJob()
    deliver(1)
    expect(() => finish(null)).toThrow('skipped')
    jobs.fetchedBlindly(KEY, 20)
    jobs.fetchedBlindly(KEY, 30)
    finish(null)
  })

  test('a dead record has no letter, or a record that is not dead has one', () => {
    const dead = oneJob()
    dead.deliver(1, 'first', { verdict: 'reject' })
    dead.finish([0])
    expect(() => dead.finish([])).toThrow('is dead, and has none')
    expect(() => dead.finish([0, 1])).toThrow('is no record for the group')
    const accepted = oneJob()
    accepted.deliver(1, 'first', { verdict: 'accept' })
    accepted.finish([])
    expect(() => accepted.finish([0])).toThrow('has one, and is not dead')
  })
})
