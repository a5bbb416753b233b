/** `highwater queue`, and what `group` and `doctor` say about a job queue. */
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { listStartAndEndOffsets, partitionsOf } from '#client/offsets'
import { countDeadLetters, JobStore, layoutOf, retryOrDeleteDeadLetters } from '#libraries/queue'
import { FinalError, openQueue } from '#libraries/queue/package'
import type { Queue } from '#libraries/queue/package'
import { newJob } from '../../src/libraries/queue/storage/job-record.ts'
import { readSizeLimits } from '../../src/libraries/queue/storage/setup.ts'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { isLong } from '../harness/depth.ts'
import type { Finished } from '../harness/processes.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

// A group without members and offsets lasts only until the next check, and the last test reads one.
const config = { 'offsets.retention.check.interval.ms': 3_600_000 }
const kafka = await startTestCluster({ brokers: 1, config })
const client = new TestClient(kafka.bootstrap)
afterAll(async () => {
  await client.close()
  await kafka.close()
})

const soon = (check: () => unknown) => vi.waitFor(check, WAIT_MS)

function hw(command: string): Promise<Finished> {
  return highwater([...command.split(' '), '-b', kafka.bootstrap])
}

async function ok(command: string): Promise<string> {
  const { code, stdout, stderr } = await hw(command)
  expect(code, stderr).toBe(0)
  return stdout
}

async function countsOf(name: string): Promise<unknown> {
  const { queues } = JSON.parse(await ok('queue list --format json')) as {
    queues: Array<{ queue: string }>
  }
  return queues.find(({ queue }) => queue === name)
}

async function open(name: string): Promise<Queue<string>> {
  const queue = await openQueue<string>(name, { brokers: kafka.addresses, onError: () => {} })
  onTestFinished(() => queue.close())
  return queue
}

/** Creates the queue if it is new, and writes a letter for each id. */
async function bury(name: string, ids: readonly string[], error = 'Error: no'): Promise<void> {
  await ok(`queue create ${name}`)
  const store = new JobStore(client, layoutOf(name), await readSizeLimits(client, layoutOf(name)))
  const failure = { error, stack: null }
  await Promise.all(ids.map((id) => store.writeDeadLetter(newJob(id, Buffer.from('1')), failure)))
}

async function deadIds(name: string): Promise<string[]> {
  const lines = (await ok(`queue dead ${name}`)).split('\n').slice(0, -1)
  return lines.map((line) => line.split(' ')[0] ?? '')
}

test('counts the jobs, shows why one is dead, and runs it again', { tags: 'ci' }, async () => {
  const mails = await open('mails')
  const id = await mails.add('bad')
  await Promise.all([mails.add('good'), mails.add('later', { delayMs: 3_600_000 })])
  const counts = { waiting: 2, due: 2, delayed: 1, dead: 0, isPaused: false, scheduleCount: 0 }
  expect(await countsOf('mails')).toEqual({ queue: 'mails', ...counts })

  const seen: string[] = []
  mails.work((job) => {
    if (seen.push(`${job.value} ${job.id}`) === 1) throw new FinalError('no such user')
  })
  await soon(async () => expect(await ok('queue list')).toMatch(/^mails +0 +1 +1 +0 +no$/m))
  expect(await ok('queue dead mails')).toMatch(/Z {2}1 attempt {2}FinalError: no such user\n$/)
  expect(JSON.parse(await ok('queue dead mails --format json'))).toMatchObject({
    id,
    value: '"bad"',
    stack: expect.stringContaining('queue.test.ts') as unknown,
  })

  expect(await ok(`queue retry mails ${id}`)).toBe("Put 1 dead letter back into queue 'mails'\n")
  await soon(() => expect(seen[2]).toBe(`bad ${id}`))
  expect(await deadIds('mails')).toEqual([])
})

test(
  'takes out only the chosen letters, and says which it cannot find',
  { tags: 'ci' },
  async () => {
    await bury('some', ['a', 'b', 'c', 'd'])
    for (const line of ['retry some', 'delete-dead some', 'delete-dead some a --all', 'dead a/b'])
      expect((await hw(`queue ${line}`)).code, line).toBe(2)
    expect(await hw('queue delete-dead some b x --dry-run')).toMatchObject({
      code: 1,
      stdout:
        "Would delete 1 dead letter of queue 'some' for good\nNothing was changed (--dry-run)\n",
    })
    expect(await hw('queue retry some c x --format json')).toMatchObject({
      code: 1,
      stdout: '{"queue":"some","retried":1,"notFound":["x"]}\n',
      stderr: "highwater: Cannot find a dead letter with the id 'x' in queue 'some'\n",
    })
    expect(await ok('queue delete-dead some b')).toBe("Deleted 1 dead letter of queue 'some'\n")
    expect((await deadIds('some')).sort()).toEqual(['a', 'd'])
    await ok('queue delete-dead some --all')
    expect(await countsOf('some')).toMatchObject({ due: 1, dead: 0 })

    const { code, stderr } = await hw('queue dead smoe')
    expect(code).toBe(1)
    expect(stderr).toContain("there is no job queue 'smoe'")
  },
)

test(
  'lists and cancels jobs, pauses, keeps schedules, and deletes the queue',
  { tags: 'ci' },
  async () => {
    const queue = await open('managed')
    await queue.add('now', { id: 'a' })
    await queue.add('later', { id: 'b', delayMs: 3_600_000 })
    expect(await ok('queue jobs managed')).toMatch(/^a {2}since \S+ {2}0 attempts\n$/)
    const delayed = await ok('queue jobs managed --state delayed --format json')
    expect(JSON.parse(delayed)).toMatchObject({ id: 'b', value: '"later"' })
    expect(await ok('queue cancel managed b --dry-run')).toContain("Would cancel job 'b'")
    expect(await hw('queue cancel managed b x --format json')).toMatchObject({
      code: 1,
      stdout: '{"queue":"managed","cancelled":1,"notFound":["x"]}\n',
    })

    await ok('queue pause managed')
    await ok('queue schedule managed report --cron @daily --time-zone Asia/Tokyo --value "r"')
    expect((await hw('queue schedule managed report --cron never')).code).toBe(2)
    expect(await ok('queue list')).toMatch(/^managed +1 +0 +0 +1 +yes$/m)
    expect(await ok('queue schedules managed')).toMatch(/^report +@daily .* never .*T15:00:00/m)
    expect(await queue.schedules()).toMatchObject([{ name: 'report', value: 'r' }])
    await ok('queue remove-schedule managed report')
    expect((await hw('queue remove-schedule managed report')).code).toBe(1)
    await ok('queue resume managed')
    expect(await queue.isPaused()).toBe(false)

    expect(await ok('queue delete managed --dry-run')).toContain('1 waiting, 0 delayed, 0 dead')
    await ok('queue delete managed')
    expect((await hw('queue delete managed')).stderr).toContain("there is no job queue 'managed'")
  },
)

test('cancels all jobs only with --all, and not in a dry run', { tags: 'ci' }, async () => {
  const queue = await open('emptied')
  await queue.add('now', { id: 'a' })
  await queue.add('later', { delayMs: 3_600_000 })
  for (const rest of ['', ' a --all'])
    expect((await hw(`queue cancel emptied${rest}`)).code).toBe(2)
  expect(await ok('queue cancel emptied --all --dry-run')).toContain('Would cancel 2 jobs')
  expect(await ok('queue cancel emptied --all')).toBe("Cancelled 2 jobs of queue 'emptied'\n")
  expect(await queue.counts()).toEqual({ waiting: 0, delayed: 0, dead: 0 })
})

test('lists the headers of a delayed job, and runs it now', { tags: 'ci' }, async () => {
  const queue = await open('early')
  await queue.add('later', { id: 'a', delayMs: 3_600_000, headers: { tenant: 'north' } })
  expect(await hw('queue run-now early a x --format json')).toMatchObject({
    code: 1,
    stdout: '{"queue":"early","due":1,"notFound":["x"]}\n',
  })
  const waiting = JSON.parse(await ok('queue jobs early --format json'))
  expect(waiting).toMatchObject({ id: 'a', dueMs: null, headers: ['tenant', 'north'] })
})

test('runs a schedule now, and shows its job by the id', { tags: 'ci' }, async () => {
  const queue = await openQueue('asked', { brokers: kafka.bootstrap, keepHistoryMs: 3_600_000 })
  onTestFinished(() => queue.close())
  await ok('queue schedule asked report --cron @yearly --no-overlap')
  const { id } = JSON.parse(await ok('queue run-schedule asked report --format json')) as {
    id: string
  }
  expect((await hw('queue run-schedule asked report')).stderr).toContain('allows no overlap')
  queue.work(() => 'sent')
  await queue.idle()
  expect(await ok(`queue job asked ${id}`)).toMatch(/is done since .*\n.* done +attempt 1.*"sent"/)
  expect((await hw('queue job asked none')).code).toBe(1)
})

test('a deletion spares the letters that have come since they were counted', async () => {
  await bury('spared', ['old'])
  const { ends } = await countDeadLetters(client, layoutOf('spared'))
  await bury('spared', ['new'])
  await retryOrDeleteDeadLetters(client, layoutOf('spared'), 'delete', { ids: null, ends })
  expect(await deadIds('spared')).toEqual(['new'])
})

test('looking changes nothing, and text stays text', async () => {
  const error = 'no\nforged \u001b[2J \u202e'
  await bury('text', ['a\nb'], error)
  const stateEnds = async () =>
    listStartAndEndOffsets(client, await partitionsOf(client, ['text.queue-state'], null))
  await ok('queue pause text')
  const [before, endsBefore] = [kafka.requests().length, await stateEnds()]
  await ok('queue list')
  expect(await ok('queue dead text')).toMatch(/^a\\nb [ -~]+\n$/)
  const json = await ok('queue dead text --format json')
  expect(json).toMatch(/^[ -~]+\n$/)
  expect(JSON.parse(json)).toMatchObject({ id: 'a\nb', error })
  const apis = new Set(
    kafka
      .requests()
      .slice(before)
      .map(({ api }) => api),
  )
  // Without a batch, this request only asks a leader for the end of its log.
  apis.delete('AppendAtEnd')
  expect(await stateEnds()).toEqual(endsBefore)
  expect(
    [...apis].filter((api) => !/^(ApiV|Metadata|Find|List|Describe)|Fetch$/.test(api)),
  ).toEqual([])
  expect(await ok('group list')).not.toContain('text')
})

test('takes no topic that belongs to no queue', async () => {
  await kafka.createTopics(['plain', 'dlq.plain'])
  await kafka.topic('dlq.plain').seed(['tea'])
  expect(await hw('queue create plain')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^highwater: .* belongs to no queue.*\n$/) as unknown,
  })
  expect((await hw('queue retry plain --all')).code).toBe(1)
  expect(await countsOf('plain')).toBeUndefined()
  expect(await kafka.topic('plain').values()).toEqual([])
})

test('handles more letters than one page holds', { tags: 'ci' }, async () => {
  const ids = Array.from({ length: isLong ? 100_000 : 6_000 }, (_, index) => `id${index}`)
  await bury('many', ids)
  expect(await deadIds('many')).toEqual(ids)
  await ok(`queue delete-dead many ${ids.at(-2)}`)
  await ok('queue retry many --all')
  expect(await countsOf('many')).toMatchObject({ due: ids.length - 1, dead: 0 })
})

test('completes the names of queues', { tags: 'ci' }, async () => {
  await ok('queue create completed')
  const env = { HIGHWATER_BOOTSTRAP: kafka.bootstrap }
  // A completion gives up on a cluster that is slow to answer.
  await soon(async () => {
    const { stdout } = await highwater(['complete', '--', 'queue', 'dead', 'compl'], { env })
    expect(stdout).toContain('completed\tqueue\n')
  })
})

test(
  'jobs that wait or run for long raise no alarm, and none is skipped',
  { tags: 'ci' },
  async () => {
    const slow = await open('slow')
    const { promise: finished, resolve: finish } = Promise.withResolvers<void>()
    onTestFinished(() => finish())
    await Promise.all([slow.add('long'), slow.add('later', { delayMs: 3_600_000 })])
    slow.work(() => finished)
    await Promise.all([kafka.group('slow').stable(), kafka.group('slow.delayed').stable()])

    await soon(async () => {
      const { stdout, stderr } = await hw('group describe slow slow.delayed --commit-interval 50ms')
      expect(stderr, stdout).toContain('the oldest job of slow-0 has been unfinished')
      expect(stderr).toContain('holds 1 delayed job of queue slow: each waits for its time.')
    })
    const doctor = await hw('doctor --commit-interval 50ms')
    expect(doctor.stdout).toContain('one replica')
    expect(doctor.stdout).not.toMatch(/(Group|Queue) slow|retention/)

    finish()
    await slow.close()
    const idle = await hw('group describe slow.delayed')
    expect(idle.stderr).toContain('Start a worker')
    expect(idle.stderr).not.toMatch(/skip|delete/i)
    expect((await hw('group skip slow.delayed -t slow.delayed:14')).stderr).toContain(
      'would be lost',
    )
  },
)
