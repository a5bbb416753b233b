/** The first start of a cluster's nodes, one after the other, as an orchestrator does it. */
import { expect, onTestFinished, test } from 'vitest'
import { HighwaterCluster } from '../harness/cluster.ts'
import { freePorts } from '../harness/processes.ts'

async function health(port: number, check: 'live' | 'ready'): Promise<[number, string]> {
  const response = await fetch(`http://127.0.0.1:${port}/health/${check}`)
  return [response.status, await response.text()]
}

test('a node whose peers are missing is live, and says whom it waits for', async () => {
  const [port = 0] = await freePorts(1)
  const cluster = await HighwaterCluster.create({
    settingsOf: (id) => (id === 1 ? { 'http.listener': `127.0.0.1:${port}` } : {}),
  })
  onTestFinished(() => cluster.stop())
  const first = cluster.node(1)
  const whom = /needs 2 of its 3 voters. Asking node 2 at 127.0.0.1:\d+, node 3 at 127.0.0.1:\d+/
  first.launch()
  await expect.poll(() => first.child.stderr, { timeout: 30_000 }).toMatch(whom)
  expect(await health(port, 'live')).toEqual([200, '{"status":"live"}'])
  expect(await health(port, 'ready')).toEqual([503, expect.stringMatching(whom)])

  cluster.node(2).launch()
  await first.ready()
  expect(await health(port, 'ready')).toEqual([200, '{"status":"ready"}'])
})
