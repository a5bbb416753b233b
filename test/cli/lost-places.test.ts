/** Groups whose place in a log is gone, and records that retention never reaches: what the commands say of a node where that has happened. */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { setGroupOffsets } from '#client/admin'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { temporaryFolder } from '../harness/processes.ts'
import type { Finished } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

interface Doctor {
  readonly findings: readonly { readonly check: string; readonly evidence: readonly string[] }[]
  readonly unknown: readonly string[]
}

async function oneBroker(): Promise<TestCluster> {
  const kafka = await startTestCluster({ brokers: 1 })
  onTestFinished(async () => {
    await kafka.close()
  })
  return kafka
}

/** Runs commands against one broker. */
function commandsOn({ bootstrap }: { readonly bootstrap: string }) {
  const env = { HIGHWATER_BOOTSTRAP: bootstrap }
  const hw = (args: readonly string[], stdin = ''): Promise<Finished> =>
    highwater(args, { stdin, env })
  const json = async (args: readonly string[]): Promise<unknown> =>
    JSON.parse((await hw([...args, '--format', 'json'])).stdout) as unknown
  const evidenceOf = async (check: string): Promise<readonly string[] | undefined> => {
    const { findings } = (await json(['doctor'])) as Doctor
    return findings.find((finding) => finding.check === check)?.evidence
  }
  return { hw, json, evidenceOf }
}

it(
  'a partition restored from an older copy: the group misses no later record',
  { tags: 'ci' },
  async () => {
    // This test replaces files, so it needs a real node.
    const node = await HighwaterNode.create()
    await node.start()
    onTestFinished(() => node.stop())
    const { hw } = commandsOn(node)
    await hw(['produce', 'restored'], 'a\nb\n')
    await node.stop()
    const folder = join(node.logDir, 'restored-0')
    const copy = join(temporaryFolder('copy'), 'restored-0')
    cpSync(folder, copy, { recursive: true })
    await node.start()
    await hw(['produce', 'restored'], 'c\nd\ne\n')
    expect((await hw(['consume', 'restored', '-G', 'ahead', '-e'])).stdout).toBe('a\nb\nc\nd\ne\n')
    await node.stop()
    rmSync(folder, { recursive: true })
    cpSync(copy, folder, { recursive: true })
    await node.start()
    // The first use finds the loss, and the partition then waits for the operator.
    const waiting = node.child.waitForOutput(/partition\.waiting/, 60_000)
    const produced = hw(['produce', 'restored'], 'f\ng\nh\ni\n')
    await waiting
    const elect = ['topic', 'elect-leaders', 'restored:0', '--unclean', '--accept-data-loss']
    await eventually('the election', async () => {
      await hw(elect)
      return node.child.stderr.includes('partition.shortened') || undefined
    })
    expect((await produced).code).toBe(0)
    expect((await hw(['consume', 'restored', '-G', 'ahead', '-e'])).stdout).toBe('f\ng\nh\ni\n')
  },
)

it('a group whose offset was set beyond the end', { tags: 'ci' }, async () => {
  const kafka = await oneBroker()
  const { hw, json, evidenceOf } = commandsOn(kafka)
  await hw(['produce', 'restored'], 'a\nb\n')
  const client = new TestClient(kafka.bootstrap)
  onTestFinished(() => client.close())
  const offsets = [{ topic: 'restored', partition: 0, offset: 5 }]
  await setGroupOffsets(client, { group: 'ahead', kind: 'classic' }, offsets)

  const place = { committed: 5, start: 0, end: 2, lag: -3, outOfRange: 'beyond-end' }
  expect(await json(['group', 'describe', 'ahead'])).toMatchObject({
    groups: [{ lag: 0, partitions: [place] }],
  })
  const { stdout } = await hw(['group', 'describe', 'ahead'])
  expect(stdout).toContain('1 committed offsets out of range')
  expect(stdout).toContain('3 beyond the end')
  expect(await json(['group', 'list', '--lag'])).toMatchObject({
    groups: [{ group: 'ahead', lag: 0, outOfRange: 1 }],
  })
  expect(await evidenceOf('group-beyond-end')).toEqual(['ahead: restored-0, 3 beyond the end'])
})

it('records that went before the group had read them', async () => {
  const { hw, json, evidenceOf } = commandsOn(await oneBroker())
  await hw(['produce', 'trimmed'], 'a\n')
  await hw(['consume', 'trimmed', '-G', 'behind', '-e'])
  await hw(['produce', 'trimmed'], 'b\nc\nd\n')
  await hw(['topic', 'trim', 'trimmed', '--before', '3', '--execute'])
  expect(await json(['group', 'describe', 'behind'])).toMatchObject({
    groups: [{ partitions: [{ committed: 1, start: 3, end: 4, outOfRange: 'below-start' }] }],
  })
  expect((await hw(['group', 'describe', 'behind'])).stdout).toContain('2 deleted unread')
  expect(await evidenceOf('group-below-start')).toEqual(['behind: trimmed-0, 2 deleted unread'])
})

it('the doctor names records from the future', async () => {
  const { hw, evidenceOf } = commandsOn(await oneBroker())
  await hw(['topic', 'create', 'early', '-c', 'message.timestamp.after.max.ms=9223372036854775807'])
  const year = new Date().getUTCFullYear() + 2
  const record = JSON.stringify({ value: 'x', timestamp: Date.UTC(year, 0) })
  expect((await hw(['produce', 'early', '--format', 'json'], `${record}\n`)).code).toBe(0)
  expect(await evidenceOf('records-from-the-future')).toEqual([
    `early-0: ${year}-01-01T00:00:00.000Z`,
  ])
})
