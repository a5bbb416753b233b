/**
 * `highwater log list`, `describe` and `delete`, and the commands that report a stopped state machine.
 *
 * @module-tag ci
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as embedded from '#libraries/embedded-log'
import { openStateMachine } from '#libraries/replicated-log/package'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

const SHOP = {
  initial: (): string[] => [],
  apply(items: string[], item: string): void {
    if (item === 'bad') throw new Error('no such\nitem')
    items.push(item)
  },
  onEvent() {},
}
const CAUSE = /at offset 1 .*FAILED[^]*no such\\nitem/

test('the commands name a stopped machine with its offset and cause until it runs, and delete only logs', async () => {
  const kafka = await startTestCluster({ brokers: 1 })
  onTestFinished(async () => kafka[Symbol.asyncDispose]())
  const run = (line: string) => highwater([...line.split(' '), '-b', kafka.bootstrap])
  const options = { ...SHOP, brokers: [kafka.bootstrap] }
  const shop = await openStateMachine('shop', options)
  await shop.openReader('mailer')
  await shop.commit('good')
  await expect(shop.commit('bad')).rejects.toThrow('no such')
  await shop.close()
  expect((await run('topic create own own.meta --partitions 4')).code).toBe(0)

  expect((await run('log list')).stdout).toMatch(
    /^LOG.*\nshop +stopped at 1 +0 +2 .*B +1 +2 +log\n$/i,
  )
  const exitCodes = { 'log describe shop': 0, doctor: 1, 'cluster health': 0 }
  for (const [line, code] of Object.entries(exitCodes))
    expect(await run(line)).toMatchObject({ code, stdout: expect.stringMatching(CAUSE) as string })
  await (await openStateMachine('shop', { ...options, skip: [1] })).close()
  for (const line of Object.keys(exitCodes))
    expect((await run(line)).stdout).not.toContain('stopped')

  expect((await run('log delete own')).stderr).toContain("Cannot find the replicated log 'own'")
  expect((await run('log delete shop.meta')).stderr).toContain("belongs to replicated log 'shop'")
  expect((await run('log delete shop --dry-run')).stdout).toContain("'mailer', which is 2 records")
  expect((await run('log delete shop')).stdout).toBe("Deleted log 'shop'\n")
  expect((await run('topic list')).stdout.match(/^(own|shop)\S*/gm)).toEqual(['own', 'own.meta'])
})

test("log describe reads an embedded log's directory while it is open, and says why its machine has stopped", async () => {
  const path = join(temporaryFolder('log-describe'), 'shop')
  const describe = (...args: string[]) => highwater(['log', 'describe', path, ...args])
  expect((await describe()).code).toBe(1)
  const shop = await embedded.openStateMachine(path, SHOP)
  await shop.openReader('mailer')
  await shop.commit('good')
  await expect(shop.commit('bad')).rejects.toThrow('no such')
  expect((await describe()).stdout).toMatch(/stopped at 1 .* "bad"\n$/)
  await shop.close()
  rmSync(join(path, 'stopped.json'))
  await expect(embedded.openStateMachine(path, SHOP)).rejects.toThrow('no such')
  expect((await describe()).stdout).toMatch(CAUSE)

  await (await embedded.openStateMachine(path, { ...SHOP, skip: [1] })).close()
  const { stdout } = await describe('--format', 'json', '--from', '0', '--changes', '1')
  expect(JSON.parse(stdout)).toMatchObject({
    state: 'ok',
    end: 2,
    version: 1,
    snapshots: [{ offset: 2 }],
    readers: [{ name: 'mailer', lag: 2 }],
    changes: [{ offset: 0, value: { text: '"good"' } }],
  })
  expect((await describe('--changes', '1001')).code).toBe(2)
})
