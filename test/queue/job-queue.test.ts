/** A queue whose program, or whose operator, does odd things. */
import { describe, expect, it } from 'vitest'
import { ClusterClient } from '#client'
import { deleteGroup, deleteTopics } from '#client/admin'
import { FinalError } from '../../src/libraries/queue/errors.ts'
import { ADMIN_PORT, failureOf, inWorld, lettersOf } from './queue-world.fixture.ts'

const RAW = { encode: (bytes: Buffer) => bytes, decode: (bytes: Buffer) => bytes }

describe('a handler', () => {
  it(
    'gets the headers as they were added, after a delay, a retry and a dead letter',
    { tags: 'ci' },
    inWorld(async (world) => {
      const queue = await world.open('q')
      const bytes = Uint8Array.of(255)
      const headers = { tenant: 'ä', bytes, absent: undefined }
      const added = queue.add(1, { id: 'own', delayMs: 500, headers })
      bytes.fill(0)
      await added
      const seen: unknown[] = []
      queue.work((job) => Promise.reject(seen.push(job.headers)), { attempts: 2 })
      await queue.idle({ delayed: true })
      await queue.retryDeadLetters()
      await world.until(() => seen.length === 3)
      const stored = [
        { key: 'tenant', value: Buffer.from('ä') },
        { key: 'bytes', value: Buffer.of(255) },
      ]
      expect(seen).toEqual([stored, stored, stored])
    }),
  )

  it(
    'may throw a value whose getters throw, and its slot is still released',
    inWorld(async (world) => {
      const { proxy, revoke } = Proxy.revocable({}, {})
      revoke()
      const odd: unknown[] = [proxy, undefined, Symbol('odd')]
      const queue = await world.open<number>('q')
      for (const index of odd.keys()) await queue.add(index)
      queue.work(({ value }) => Promise.reject(odd[value]), { attempts: 1 })
      await world.until(() => world.reports.length === odd.length)
      const errors = (await lettersOf(queue)).map(({ error }) => error)
      expect(errors).toEqual(['An object was thrown', 'undefined', 'Symbol(odd)'])
    }),
  )

  it(
    'may change its bytes, and the next attempt gets them as they were added',
    inWorld(async (world) => {
      const queue = await world.open('q', { codec: RAW })
      const seen: string[] = []
      await queue.add(Buffer.from('abc'))
      queue.work(({ value, attempt }) => {
        seen.push(value.toString())
        value.fill(0)
        if (attempt === 1) throw new Error('again')
      })
      await world.until(() => seen.length === 2)
      expect(seen).toEqual(['abc', 'abc'])
    }),
  )

  it(
    'may close its queue and then add a job, which the next worker runs',
    inWorld(async (world) => {
      const [first, second] = [await world.open<string>('q'), await world.open<string>('q')]
      const ran: string[] = []
      await first.add('parent')
      first.work(async ({ value }) => {
        void first.close()
        await world.sleep(1_000)
        await first.add('child')
        ran.push(value)
      })
      await first.closed
      expect(await failureOf(first.add('late'))).toMatchObject({ code: 'CLOSED' })
      second.work(({ value }) => ran.push(value))
      await world.until(() => ran.length === 2)
      await second.close()
      expect([ran, world.reports]).toEqual([['parent', 'child'], []])
    }),
  )
})

it(
  'add stores exactly the bytes of a typed array, and nothing if the codec throws',
  inWorld(async (world) => {
    const encode = (make: () => unknown) => make() as Uint8Array
    const queue = await world.open<() => unknown>('q', { codec: { encode, decode: () => () => 0 } })
    const bytes = Uint8Array.of(1, 2, 3, 4)
    await queue.add(() => new DataView(bytes.buffer, 1, 2))
    await queue.add(() => new Uint16Array(bytes.buffer))
    const throwNull = (): never => {
      throw null
    }
    for (const make of [throwNull, () => undefined, () => Promise.resolve('late')]) {
      expect(await failureOf(queue.add(make))).toMatchObject({ code: 'INVALID_ARGUMENT' })
    }
    const seen: string[] = []
    ;(await world.open('q', { codec: RAW })).work(({ value }) => seen.push(value.toString('hex')))
    await world.until(() => seen.length === 2)
    expect([seen, await world.countRecords('q')]).toEqual([['0203', '01020304'], 2])
  }),
)

it(
  'a worker does not lose a failed job while the option now() throws',
  inWorld(async (world) => {
    const { clientIo: io } = world
    let isBroken = false
    const wallMs = (): number => {
      if (isBroken) throw new Error('no time')
      return io.clock.wallMs()
    }
    const clock = Object.assign(Object.create(null) as typeof io.clock, {
      wallMs,
      monotonicMs: () => io.clock.monotonicMs(),
      after: io.clock.after.bind(io.clock),
      soon: io.clock.soon.bind(io.clock),
    })
    const address = { host: 'm1', port: ADMIN_PORT }
    const queue = await world.open(
      'q',
      {},
      new ClusterClient({ ...io, clock }, [address], 30_000, ''),
    )
    const attempts: number[] = []
    await queue.add('job')
    queue.work(({ attempt }) => {
      attempts.push(attempt)
      isBroken = attempt === 1
      if (isBroken) throw new Error('again')
    })
    await world.until(() =>
      world.reports.some(({ message }) => /requeue .*: no time/.test(message)),
    )
    isBroken = false
    await world.until(() => attempts.length === 2)
    expect(attempts).toEqual([1, 2])
  }),
)

describe('close', () => {
  it(
    'waits for the calls that nobody has awaited',
    inWorld(async (world) => {
      await (await world.open('q')).close()
      await world.produce('dlq.q', '1')
      const queue = await world.open('q')
      const calls = [queue.add(2), queue.add(3, { delayMs: 9_000 }), queue.retryDeadLetters()]
      const failures = Promise.all(calls.map(failureOf))
      await queue.close()
      expect(await failures).toEqual([null, null, null])
      const counts = [await world.countRecords('q', 'q.delayed'), await world.countRecords('dlq.q')]
      expect(counts).toEqual([3, 0])
    }),
  )

  it(
    'ends when the cluster is gone, and rejects the adds that wait',
    inWorld(async (world) => {
      const queue = await world.open('q')
      const running = Promise.withResolvers<void>()
      await queue.add(1)
      queue.work(async () => {
        running.resolve()
        await world.sleep(1_000)
        throw new Error('again')
      })
      await running.promise
      world.node(1).machine.powerCut()
      const adding = failureOf(queue.add(2))
      await queue.close()
      expect(await adding).toMatchObject({ code: 'UNAVAILABLE' })
    }),
  )

  it(
    'deletes the moved delayed jobs, which would be moved again after the offsets expire',
    { tags: 'ci' },
    inWorld(async (world) => {
      const ran: string[] = []
      const first = await world.open<string>('q')
      await first.add('soon', { delayMs: 500 })
      await first.add('later', { delayMs: 10_000 })
      first.work(({ value }) => ran.push(value))
      await world.until(() => ran.length === 1)
      await first.close()
      expect(await deleteGroup(world.client(), 'q.delayed')).toMatchObject({ errorCode: 0 })
      ;(await world.open<string>('q')).work(({ value }) => ran.push(value))
      await world.until(() => ran.includes('later'))
      expect(ran).toEqual(['soon', 'later'])
    }),
  )
})

it(
  'a worker deletes the jobs that are done, and none that runs or waits',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const end = Promise.withResolvers<void>()
    for (const value of ['short', 'short', 'long', 'short']) await queue.add(value)
    await queue.add('short', { delayMs: 3_600_000 })
    queue.work(({ value }) => value === 'long' && end.promise)
    while ((await world.countRecords('q')) > 2) await world.sleep(5_000)
    expect([await world.countRecords('q'), await world.countRecords('q.delayed')]).toEqual([2, 1])
    end.resolve()
    while ((await world.countRecords('q')) > 0) await world.sleep(5_000)
    expect([await world.countRecords('q'), await world.countRecords('q.delayed')]).toEqual([0, 1])
  }),
)

it(
  'a worker keeps working in a queue that was deleted and recreated',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const ran: string[] = []
    queue.work(({ value }) => ran.push(value))
    for (const delayMs of [0, 0, 500, 500]) await queue.add('old', { delayMs })
    await world.until(() => ran.length === 4)
    await deleteTopics(
      world.client(),
      ['q', 'q.delayed', 'dlq.q'].map((name) => ({ name })),
    )
    await world.sleep(10)
    const again = await world.open('q')
    // More than the old levels had, before the worker looks again.
    await Promise.all([0, 500, 500, 500].map((delayMs) => again.add('new', { delayMs })))
    for (const delayMs of [0, 500]) await queue.add('new', { delayMs })
    await world.until(() => ran.length === 10)
    await queue.close()
    expect(ran.slice(4)).toEqual(Array(6).fill('new'))
  }),
)

describe('dead letters', () => {
  const NAMES = ['a', 'b', 'c', 'd', 'e']

  function withLetters(test: (letters: Letters) => Promise<void>) {
    return inWorld(async (world) => {
      const queue = await world.open<string>('q')
      const ids = await Promise.all(NAMES.map((name) => queue.add(name)))
      const retried: string[] = []
      queue.work(({ id, value, attempt }) => {
        if (world.reports.length < NAMES.length) throw new FinalError(`no ${value}`)
        retried.push(`${NAMES[ids.indexOf(id)]} ${attempt}`)
      })
      await world.until(() => world.reports.length === NAMES.length)
      const before = await lettersOf(queue)
      const idsOf = (names: string) => ids.filter((_, index) => names.includes(NAMES[index] ?? ''))
      await test({
        retry: (names) => queue.retryDeadLetters(names === undefined ? names : idsOf(names)),
        remove: (names) => queue.deleteDeadLetters(names === undefined ? names : idsOf(names)),
        async expectLeft(names, runs) {
          while (retried.length < runs.length) await world.sleep(100)
          await world.sleep(2_000)
          const left = await lettersOf(queue)
          expect(left.sort((one, other) => one.id.localeCompare(other.id))).toEqual(
            before.filter(({ id }) => idsOf(names).includes(id)),
          )
          expect(retried.toSorted()).toEqual(runs)
        },
      })
    })
  }

  /** Jobs are named by one letter each. */
  interface Letters {
    readonly retry: (names?: string) => Promise<number>
    readonly remove: (names?: string) => Promise<number>
    readonly expectLeft: (names: string, runs: string[]) => Promise<void>
  }

  it(
    'are retried or deleted by id, and the others stay as they were',
    withLetters(async ({ retry, remove, expectLeft }) => {
      expect([await retry(''), await remove('')]).toEqual([0, 0])
      expect([await retry('bd'), await retry('b'), await remove('c')]).toEqual([2, 0, 1])
      await expectLeft('ae', ['b 1', 'd 1'])
      expect(await remove()).toBe(2)
      await expectLeft('', ['b 1', 'd 1'])
    }),
  )

  it(
    'are neither duplicated nor restored if retry and delete calls overlap',
    withLetters(async ({ retry, remove, expectLeft }) => {
      const counts = await Promise.all([retry('a'), remove('b'), retry('d'), retry('d')])
      expect(counts).toEqual([1, 1, 1, 0])
      await expectLeft('ce', ['a 1', 'd 1'])
    }),
  )
})
