/**
 * When a node tells systemd that it has started. A script stands in for `systemd-notify`;
 * `test/deploy/guest` has the real one.
 *
 * @module-tag ci
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { CLUSTER_ID } from '../harness/test-world.ts'
import { highwater } from '../harness/cli.ts'
import { MAIN } from '../harness/command.ts'
import { eventually } from '../harness/eventually.ts'
import { Child, freePorts, temporaryFolder } from '../harness/processes.ts'
import type { ChildOptions } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'

async function service() {
  const folder = temporaryFolder('notify')
  const [kafka = 0, http, controller, second, third] = await freePorts(5)
  const calls = join(folder, 'calls')
  const script = `#!/bin/bash
open=
for port in kafka=${kafka} http=${http} controller=${controller}; do
  : 2> /dev/null < /dev/tcp/127.0.0.1/\${port#*=} && open="$open \${port%=*}"
done
echo "$*:$open" >> ${calls}
`
  writeFileSync(join(folder, 'systemd-notify'), script, { mode: 0o755 })
  const options = (settings: readonly string[]): string[] =>
    [
      `log.dirs=${folder}/data`,
      `listeners=PLAINTEXT://127.0.0.1:${kafka}`,
      `http.listener=127.0.0.1:${http}`,
      ...settings,
    ].map((setting) => `--set=${setting}`)
  const called = (): string => (existsSync(calls) ? readFileSync(calls, 'utf8') : '')
  return {
    kafka,
    controller,
    called,
    notified: () => eventually('the message to systemd', () => called() || undefined),
    members: [controller, second, third].map((port) => `127.0.0.1:${port}`),
    firstOfThree: [
      'node.id=1',
      'process.roles=broker,controller',
      'controller.listener.names=CONTROLLER',
      `listeners=PLAINTEXT://127.0.0.1:${kafka},CONTROLLER://127.0.0.1:${controller}`,
      `controller.quorum.voters=1@127.0.0.1:${controller},2@127.0.0.1:${second},3@127.0.0.1:${third}`,
    ],
    format: async (settings: readonly string[]) => {
      const formatted = await highwater([
        'format',
        '--cluster-id',
        CLUSTER_ID,
        ...options(settings),
      ])
      expect(formatted.code, formatted.stderr).toBe(0)
    },
    start: (settings: readonly string[] = [], env: ChildOptions['env'] = {}): Child => {
      const node = new Child(process.execPath, [MAIN, 'start', ...options(settings)], {
        env: { PATH: folder, NOTIFY_SOCKET: join(folder, 'socket'), ...env },
      })
      onTestFinished(() => node.kill('SIGKILL'))
      return node
    },
  }
}

it('a single node notifies systemd when its ports are open', async () => {
  const { start, notified } = await service()
  start()
  expect(await notified()).toBe('--ready: kafka http\n')
})

it('the first of three nodes notifies systemd without a quorum', async () => {
  const { start, format, firstOfThree, notified } = await service()
  await format(firstOfThree)
  start(firstOfThree)
  expect(await notified()).toBe('--ready: kafka http controller\n')
})

it('the first of three controllers notifies systemd without a quorum', async () => {
  const { start, format, firstOfThree, controller, notified } = await service()
  const own = ['process.roles=controller', `listeners=CONTROLLER://127.0.0.1:${controller}`]
  await format([...firstOfThree, ...own])
  start([...firstOfThree, ...own])
  expect(await notified()).toBe('--ready: http controller\n')
})

it('a node that asks its peers before it formats notifies systemd, and only once', async () => {
  const { start, firstOfThree, notified, called } = await service()
  const node = start(firstOfThree, { CLUSTER_ID })
  await notified()
  await node.waitForOutput(/node\.waiting/, WAIT_MS)
  expect(called()).toBe('--ready: http controller\n')
})

it('a node that waits for a cluster to join notifies systemd', async () => {
  const { start, members, notified } = await service()
  start([`cluster.join=${members.join()}`, 'node.id=2'])
  expect(await notified()).toBe('--ready: http\n')
})

it('a node of a cluster whose port is busy fails without notifying systemd', async () => {
  const { start, format, firstOfThree, kafka, called } = await service()
  const other = createServer().listen(kafka, '127.0.0.1')
  onTestFinished(() => void other.close())
  await format(firstOfThree)
  const node = start(firstOfThree)
  expect((await node.ended).code).not.toBe(0)
  expect(node.stderr).toContain('EADDRINUSE')
  expect(called()).toBe('')
})

it('a node runs no systemd-notify without NOTIFY_SOCKET', async () => {
  const { start, called } = await service()
  const node = start([], { NOTIFY_SOCKET: undefined })
  await node.waitForOutput(/Highwater is ready/, WAIT_MS)
  process.kill(node.pid, 'SIGTERM')
  await node.ended
  expect(called()).toBe('')
})

it('a node that cannot run systemd-notify says so, and serves', async () => {
  const { start, kafka } = await service()
  const node = start([], { PATH: temporaryFolder('empty') })
  await node.waitForOutput(/node\.notify\.failed.*ENOENT|ENOENT.*node\.notify\.failed/, WAIT_MS)
  expect((await highwater(['topic', 'list', '-b', `127.0.0.1:${kafka}`])).code).toBe(0)
})
