/**
 * What `doctor` and `group` say about the dead and the delayed jobs of a queue.
 *
 * @module-tag ci
 */
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { FinalError, openQueue } from '#libraries/queue/package'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

let kafka: TestCluster
beforeAll(async () => {
  kafka = await startTestCluster({ brokers: 1 })
})
afterAll(() => kafka.close())

const hw = (command: string) => highwater([...command.split(' '), '-b', kafka.bootstrap])

async function json<T>(command: string): Promise<T> {
  return JSON.parse((await hw(`${command} --format json`)).stdout) as T
}

async function open(name: string, options = {}) {
  const queue = await openQueue<number>(name, {
    brokers: kafka.addresses,
    onError: () => {},
    ...options,
  })
  onTestFinished(() => queue.close())
  return queue
}

test('dead letters are a warning of the doctor and a line of group describe, until they are deleted', async () => {
  const findings = async () => {
    const all = await json<{ findings: Array<{ check: string }> }>('doctor --commit-interval 50ms')
    return all.findings.filter(({ check }) => check === 'dead-letters')
  }
  const queue = await open('mails')
  await Promise.all([1, 2, 3].map((value) => queue.add(value)))
  queue.work(() => Promise.reject(new FinalError('no such address')))
  await vi.waitFor(async () => {
    expect((await hw('group describe mails')).stdout).toContain('The job queue has 3 dead letters')
  }, WAIT_MS)
  expect(await findings()).toMatchObject([
    { severity: 'warning', evidence: ['mails: 3 dead letters'] },
  ])

  await queue.deleteDeadLetters()
  expect(await findings()).toEqual([])
  expect(await json('group describe mails')).toMatchObject({ groups: [{ deadLetters: 0 }] })
})

test('a dry run of queue create lists the settings, and creates nothing', async () => {
  expect((await hw('queue create declared --dry-run')).stdout).toContain('  segment.ms=604800002\n')
  expect((await hw('queue list')).stdout).not.toContain('declared')
})

test('the lag of the group NAME.delayed counts the delayed jobs before it has committed', async () => {
  // With its own clock a worker writes no clock probe, which counts as lag until it is committed.
  const queue = await open('later', { now: Date.now })
  await Promise.all([1, 2].map((value) => queue.add(value, { delayMs: 3_600_000 })))
  queue.work(() => {})
  await kafka.group('later.delayed').stable()
  for (const command of ['group describe later.delayed', 'group list --lag']) {
    const { groups } = await json<{ groups: Array<{ group: string }> }>(command)
    const found = groups.find(({ group }) => group === 'later.delayed')
    expect(found, command).toMatchObject({ lag: 2, unknownLags: 0 })
  }
})
