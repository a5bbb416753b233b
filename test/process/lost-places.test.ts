/** Groups whose place in a log is gone, and records that retention never reaches: what the commands say of a node where that has happened. */
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { MAIN } from '../harness/command.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { run, temporaryFolder } from '../harness/processes.ts'
import type { Finished } from '../harness/processes.ts'

let node: HighwaterNode

beforeAll(async () => {
  node = await HighwaterNode.create({ settings: { 'group.initial.rebalance.delay.ms': '0' } })
  await node.start()
})

afterAll(() => node.stop())

function hw(args: readonly string[], stdin = ''): Promise<Finished> {
  const env = {
    HIGHWATER_BOOTSTRAP: node.bootstrap,
    NODE_OPTIONS: undefined,
  }
  return run(process.execPath, [MAIN, ...args], { timeoutMs: 30_000, stdin, env })
}

async function json(args: readonly string[]): Promise<unknown> {
  return JSON.parse((await hw([...args, '--format', 'json'])).stdout) as unknown
}

interface Doctor {
  readonly findings: readonly { readonly check: string; readonly evidence: readonly string[] }[]
  readonly unknown: readonly string[]
}

async function evidenceOf(check: string): Promise<readonly string[] | undefined> {
  const { findings } = (await json(['doctor'])) as Doctor
  return findings.find((finding) => finding.check === check)?.evidence
}

it('a partition restored from an older copy: the group stands beyond its end', async () => {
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
  await hw(['topic', 'create', 'early', '-c', 'message.timestamp.after.max.ms=9223372036854775807'])
  const year = new Date().getUTCFullYear() + 2
  const record = JSON.stringify({ value: 'x', timestamp: Date.UTC(year, 0) })
  expect((await hw(['produce', 'early', '--format', 'json'], `${record}\n`)).code).toBe(0)
  expect(await evidenceOf('records-from-the-future')).toEqual([
    `early-0: ${year}-01-01T00:00:00.000Z`,
  ])
})
