/**
 * Plans that name log dirs, with the real commands. test/deploy/decommission.e2e.ts has a plan for several brokers.
 *
 * @module-tag ci
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { alterConfigs, cordonBroker, describeConfigs, describeLogDirs } from '#client/admin'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import type { InProcessNode } from '../harness/in-process-node.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'
import type { Finished } from '../harness/processes.ts'

const RATE = 'replica.alter.log.dirs.io.max.bytes.per.second'
const VALUES = Array.from({ length: 20 }, (_, index) => String(index).padEnd(200_000, '.'))

const folder = temporaryFolder('log-dirs')
const DIRS = [join(folder, 'a'), join(folder, 'b')]

let node: InProcessNode
let bootstrap: string
let client: TestClient

beforeAll(async () => {
  bootstrap = `127.0.0.1:${(await freePorts(1))[0]}`
  node = await startInProcess({ listeners: `PLAINTEXT://${bootstrap}`, 'log.dirs': DIRS.join() })
  client = new TestClient(bootstrap)
  await client.createTopic('t', { assignments: [[1]] })
  for (const value of VALUES) await client.mustWrite('t', value)
})
afterAll(async () => {
  await client.close()
  await node.stop()
})

function hw(line: string, stdin = ''): Promise<Finished> {
  return highwater(line.split(' '), { stdin, env: { HIGHWATER_BOOTSTRAP: bootstrap } })
}

async function ok(line: string, stdin?: string): Promise<string> {
  const { code, stdout, stderr } = await hw(line, stdin)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

function plan(dir: string): string {
  return JSON.stringify({
    partitions: [{ topic: 't', partition: 0, replicas: [1], log_dirs: [dir] }],
  })
}

/** The dirs that hold the partition, or a copy of it. */
async function dirs(): Promise<string[]> {
  const all = await describeLogDirs(client, 1, [{ topic: 't', partition: 0 }])
  return all.filter(({ replicas }) => replicas.length > 0).map(({ path }) => path)
}

async function settings(): Promise<string[]> {
  const values = await describeConfigs(client, { kind: 'broker', name: '1' })
  return values.filter(({ source }) => source === 'broker').map((it) => `${it.name}=${it.value}`)
}

it('a plan moves a replica to another log dir, and its rollback undoes that', async () => {
  const [here = ''] = await dirs()
  const there = DIRS.find((dir) => dir !== here) ?? ''
  expect(await ok('reassign start - --wait', plan(here))).toBe('t-0 is in its place\n')

  const back = join(folder, 'back.json')
  const options = `--wait --log-dir-throttle 1GB --save-rollback ${back}`
  await ok(`reassign start - ${options}`, plan(there))
  expect(await dirs()).toEqual([there])
  expect(await settings()).toEqual([])
  expect(await client.read('t')).toEqual(VALUES)

  await ok('reassign start - --wait', readFileSync(back, 'utf8'))
  expect(await dirs()).toEqual([here])
})

it("a throttled move out of a cordoned dir is shown and cancelled, and the operator's rate returns", async () => {
  const [here = ''] = await dirs()
  await alterConfigs(client, { kind: 'broker', name: '1' }, [{ name: RATE, value: '999' }], false)
  await cordonBroker(client, 1, [here])
  const before = await settings()
  const planned = await ok('reassign plan t --empty-cordoned-dirs --format json')
  expect(JSON.parse(planned)).toMatchObject({ rollback: { partitions: [{ log_dirs: [here] }] } })

  await ok('reassign start - --log-dir-throttle 1kB', planned)
  expect(await settings()).toContain(`${RATE}=1000`)
  expect(JSON.parse(await ok('reassign status - --format json', planned))).toMatchObject({
    logDirMoves: [{ topic: 't', broker: 1, from: here }],
    throttles: { brokers: [1] },
  })

  expect(await ok('reassign cancel --all')).toContain(`it stays in ${here}`)
  expect(await settings()).toEqual(before)
  expect(await hw('reassign status -', planned)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(`t-0 on broker 1 is in ${here}; the plan says`),
  })
})
