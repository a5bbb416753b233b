/** The first start of a cluster's nodes, one after the other, as an orchestrator does it. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { MAIN } from '../harness/command.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { Child, freePorts, temporaryFolder } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

const READY = /^Highwater is ready/m
type Variables = Readonly<Record<string, string>>

function launch(env: Variables): Child {
  const child = new Child(process.execPath, [MAIN, 'start'], {
    env: { NODE_OPTIONS: undefined, ...env },
  })
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await child.ended
  })
  return child
}

async function ok(args: readonly string[], env: Variables): Promise<string> {
  const { code, stdout, stderr } = await highwater(args, { env })
  expect(code, stderr).toBe(0)
  return stdout
}

async function health(port: number, check: 'live' | 'ready'): Promise<[number, string]> {
  const response = await fetch(`http://127.0.0.1:${port}/health/${check}`)
  return [response.status, await response.text()]
}

test(
  'a node whose peers are missing is live, and says whom it waits for',
  { tags: 'ci' },
  async () => {
    const [port = 0] = await freePorts(1)
    const cluster = await HighwaterCluster.create({
      settingsOf: (id) => (id === 1 ? { 'http.listener': `127.0.0.1:${port}` } : {}),
    })
    onTestFinished(() => cluster.stop())
    const first = cluster.node(1)
    const whom = /needs 2 of its 3 voters. Asking node 2 at 127.0.0.1:\d+, node 3 at 127.0.0.1:\d+/
    first.launch()
    await expect.poll(() => first.child.stderr).toMatch(whom)
    expect(await health(port, 'live')).toEqual([200, '{"status":"live"}'])
    expect(await health(port, 'ready')).toEqual([503, expect.stringMatching(whom)])

    cluster.node(2).launch()
    await first.ready()
    expect(await health(port, 'ready')).toEqual([200, '{"status":"ready"}'])
  },
)

test(
  'a cluster from variables alone: it forms, replaces a lost disk, and raises kraft.version',
  { tags: 'ci' },
  async () => {
    const [httpPort = 0, ...ports] = await freePorts(7)
    const folder = temporaryFolder('compose')
    const voters = [1, 2, 3].map((id) => `${id}@127.0.0.1:${ports[id + 2]}`)
    const variables = (id: number): Variables => ({
      CLUSTER_ID: 'my-cluster-id',
      KAFKA_NODE_ID: String(id),
      KAFKA_PROCESS_ROLES: 'broker,controller',
      KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${ports[id - 1]},CONTROLLER://127.0.0.1:${ports[id + 2]}`,
      KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
      KAFKA_CONTROLLER_QUORUM_VOTERS: voters.join(','),
      KAFKA_LOG_DIRS: join(folder, String(id)),
      KAFKA_HTTP_LISTENER: id === 1 ? `127.0.0.1:${httpPort}` : '',
    })
    const first = launch(variables(1))
    await expect.poll(() => health(httpPort, 'live')).toContain(200)
    expect(await health(httpPort, 'ready')).toEqual([
      503,
      expect.stringMatching(/node 2 at \S+ does not answer/),
    ])
    const nodes = [first, launch(variables(2)), launch(variables(3))]
    await Promise.all(nodes.map((node) => node.waitForOutput(READY, WAIT_MS)))
    expect(await health(httpPort, 'ready')).toContain(200)

    await first.stop(WAIT_MS)
    rmSync(join(folder, '1'), { recursive: true })
    const refused = launch(variables(1))
    await refused.ended
    expect(refused.stderr).toContain('This voter has lost its data')
    await ok(['format'], variables(1))
    await launch(variables(1)).waitForOutput(READY, WAIT_MS)

    const client = { HIGHWATER_BOOTSTRAP: `127.0.0.1:${ports[0]}` }
    await ok(['feature', 'upgrade', 'kraft.version=1'], client)
    await expect.poll(() => ok(['feature', 'list'], client)).toMatch(/^kraft\.version +1 /m)
  },
)

test('format without --config prepares a single node', { tags: 'ci' }, async () => {
  const [port] = await freePorts(1)
  const dir = temporaryFolder('single')
  await ok(['format', '-t', 'MkU3OEVBNTcwNTJENDM2Qk', '--set', `log.dirs=${dir}`], {})
  const addresses = { KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${port}`, KAFKA_HTTP_LISTENER: '' }
  const node = launch({ ...addresses, KAFKA_LOG_DIRS: dir, CLUSTER_ID: 'other' })
  await node.waitForOutput(READY, WAIT_MS)
  await expect.poll(() => node.stderr).toContain('formatted for cluster MkU3OEVBNTcwNTJENDM2Qk')
})
