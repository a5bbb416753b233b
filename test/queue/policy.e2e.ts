/** The queue and the replicated log on Apache Kafka with the policy of a managed service. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { createTopic } from '#client/admin'
import type { Declaration } from '#libraries/queue'
import { openQueue } from '#libraries/queue/package'
import { openStateMachine } from '#libraries/replicated-log/package'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import {
  LENIENT_POLICY,
  startManagedKafka,
  STRICT_POLICY,
} from '../harness/managed/managed-kafka.ts'

async function start(policy: readonly string[]) {
  const node = await startManagedKafka(policy)
  const client = new TestClient(node.bootstrap)
  const warnings: string[] = []
  const spy = vi
    .spyOn(process, 'emitWarning')
    .mockImplementation((text) => void warnings.push(String(text)))
  onTestFinished(async () => {
    spy.mockRestore()
    await client.close()
    await node.kill()
  })
  const command = (line: string) => highwater([...line.split(' '), '-b', node.bootstrap])
  return { brokers: node.bootstrap, client, warnings, command }
}

/** A delayed job with a custom id and a history needs all six topics. */
async function useQueue(brokers: string, name: string, options = {}): Promise<void> {
  const queue = await openQueue(name, { ...options, brokers, keepHistoryMs: 86_400_000 })
  try {
    await queue.add('hello', { id: 'a', delayMs: 10 })
    queue.work(() => {})
    await expect.poll(() => queue.history('a'), { timeout: 60_000 }).toHaveLength(1)
    await expect.poll(() => queue.get('a'), { timeout: 60_000 }).toMatchObject({ state: 'done' })
  } finally {
    await queue.close()
  }
}

async function useMachine(brokers: string, options = {}): Promise<void> {
  const apply = (state: { sum: number }, change: number) => (state.sum += change)
  for (const sum of [1, 2]) {
    const machine = await openStateMachine('sums', {
      ...options,
      brokers,
      initial: () => ({ sum: 0 }),
      apply,
    })
    try {
      expect(await machine.commit(1)).toBe(sum)
      await machine.snapshot()
    } finally {
      await machine.close()
    }
  }
}

test('both libraries work under a policy that allows flushing', { tags: 'long' }, async () => {
  const { brokers, client, warnings, command } = await start(LENIENT_POLICY)
  await useQueue(brokers, 'created')
  await useMachine(brokers)

  const { stdout } = await command('queue create declared --dry-run --format json')
  for (const topic of (JSON.parse(stdout) as { declare: Declaration }).declare.topics)
    await createTopic(client, { ...topic, replicationFactor: topic.replicationFactor ?? undefined })
  expect(await command('queue create declared')).toMatchObject({ code: 0, stderr: '' })
  await useQueue(brokers, 'declared')
  expect(warnings).toEqual([])
  expect((await command('queue list')).stdout).toMatch(/created[^]*declared/)
  expect((await command('log list')).stdout).toContain('sums')
})

test(
  'they refuse a policy that forbids flushing, unless the program allows that',
  { tags: 'long' },
  async () => {
    const { brokers, warnings, command } = await start(STRICT_POLICY)
    const created = await command('queue create mails')
    expect(created.code).toBe(0)
    expect(created.stderr).toContain('flush.messages=1')
    const refusal = { code: 'UNSUITABLE', message: expect.stringContaining('allowUnflushed') }
    await expect(useQueue(brokers, 'mails')).rejects.toMatchObject(refusal)
    await expect(useMachine(brokers)).rejects.toMatchObject(refusal)
    await useQueue(brokers, 'mails', { allowUnflushed: true })
    await useMachine(brokers, { allowUnflushed: true })
    expect(warnings).toContainEqual(expect.stringMatching(/^The log 'sums' .* flush.messages=1/))
    expect(warnings.filter((it) => !it.includes('flush.messages=1'))).toEqual([])
  },
)
