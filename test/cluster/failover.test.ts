/** Three real processes: what is acknowledged stays, whoever dies; an empty disk fills again. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { expectSameBytes } from '../harness/replicas.ts'

const ALL = [1, 2, 3]
const SHORT_MS = 1_500
let cluster: HighwaterCluster
let client: TestClient

beforeAll(async () => {
  cluster = await HighwaterCluster.create({ settings: longTimeouts })
  await cluster.start()
  client = new TestClient(cluster.bootstrap)
})

afterAll(async () => {
  await client.close()
  await cluster.stop()
})

/** A test that failed may have left nodes dead. */
beforeEach(async () => {
  for (const { id, isRunning } of cluster.nodes) if (!isRunning) await restart(id)
})

async function restart(id: number): Promise<void> {
  cluster.node(id).launch()
  await cluster.node(id).ready()
}

/** The same committed bytes on each of these nodes, as soon as its followers have them. */
async function expectReplicas(topic: string, ids: readonly number[], records: number) {
  const dirs = ids.map((id) => cluster.node(id).logDir)
  const bytes = await eventually('the same bytes', () =>
    expectSameBytes(dirs, `${topic}-0`, records),
  )
  expect(bytes).toBeGreaterThan(0)
}

function numbered(from: number, end: number): string[] {
  return Array.from({ length: end - from }, (_, index) => `record ${from + index}`)
}

describe('three nodes', () => {
  test('the leader dies: the next write is acknowledged, everything is there', async () => {
    await client.createTopic('mortal', { assignments: [ALL] })
    for (const value of numbered(0, 20)) await client.mustWrite('mortal', value)
    const { leader } = await client.state('mortal')
    await cluster.node(leader).kill()
    for (const value of numbered(20, 40)) await client.mustWrite('mortal', value)
    expect((await client.state('mortal')).leader).not.toBe(leader)
    expect(await client.read('mortal')).toEqual(numbered(0, 40))
    await restart(leader)
    await client.whenInSync('mortal', ALL)
    expect(await client.read('mortal')).toEqual(numbered(0, 40))
    await expectReplicas('mortal', ALL, 40)
  })

  test(
    'one node alone acknowledges nothing; with a second it goes on',
    { tags: 'ci' },
    async () => {
      const configs = { 'min.insync.replicas': '2' }
      await client.createTopic('alone', { assignments: [ALL], configs })
      await client.mustWrite('alone', 'before')
      await Promise.all([cluster.node(2).kill(), cluster.node(3).kill()])
      const code = await client.write('alone', 'lonely', SHORT_MS)
      expect([
        errorCodes.REQUEST_TIMED_OUT,
        errorCodes.NOT_ENOUGH_REPLICAS,
        errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
      ]).toContain(code)
      cluster.node(2).launch()
      cluster.node(3).launch()
      await Promise.all([cluster.node(2).ready(), cluster.node(3).ready()])
      await client.mustWrite('alone', 'after')
      await client.whenInSync('alone', ALL)
      const values = await client.read('alone')
      expect(values.filter((value) => value !== 'lonely')).toEqual(['before', 'after'])
      await expectReplicas('alone', ALL, values.length)
    },
  )

  test(
    'a node with an empty disk comes back and gets everything again',
    { tags: 'ci' },
    async () => {
      const { logDir } = cluster.node(2)
      const clusterId = /^cluster\.id=(.*)$/m.exec(
        readFileSync(join(logDir, 'meta.properties'), 'utf8'),
      )?.[1]
      await client.createTopic('refilled', { assignments: [ALL] })
      for (const value of numbered(0, 40)) await client.mustWrite('refilled', value)
      await cluster.node(2).stop()
      rmSync(logDir, { recursive: true })
      mkdirSync(logDir)
      const properties = [...cluster.node(2).properties].map(([key, value]) => `${key}=${value}\n`)
      const file = join(temporaryFolder('format'), 'server.properties')
      writeFileSync(file, properties.join(''))
      const format = ['format', '--config', file, '--cluster-id', clusterId ?? '']
      expect(await highwater(format)).toMatchObject({ code: 0 })
      await client.mustWrite('refilled', 'while it was away')
      await restart(2)
      await client.whenInSync('refilled', ALL)
      const values = [...numbered(0, 40), 'while it was away']
      await expectReplicas('refilled', ALL, values.length)
      await cluster.node(1).kill()
      await client.mustWrite('refilled', 'without the first')
      expect(await client.read('refilled')).toEqual([...values, 'without the first'])
      await restart(1)
      await client.whenInSync('refilled', ALL)
    },
  )

  test('no process is left when they are stopped', async () => {
    await cluster.stop()
    for (const { child } of cluster.nodes) expect(() => process.kill(-child.pid, 0)).toThrow()
  })
})
