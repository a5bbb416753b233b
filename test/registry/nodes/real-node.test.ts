/**
 * What needs a real node: its thread, its process, and the commands that its refusals name.
 *
 * @module-tag ci
 */
import { once } from 'node:events'
import { MessagePort } from 'node:worker_threads'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeClock } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { SCHEMAS_TOPIC } from '#kafka/metadata'
import { INSPECTION_MS } from '../../../src/broker/registry/limits.ts'
import { highwater } from '../../harness/cli.ts'
import { TestClient } from '../../harness/client.ts'
import { eventually } from '../../harness/eventually.ts'
import { HighwaterNode } from '../../harness/highwater.ts'
import { startInProcess } from '../../harness/in-process-node.ts'
import { freePorts } from '../../harness/processes.ts'
import { named } from './nodes.fixture.ts'

/** Resolves with the status, a space and the body. */
async function register(url: string | null, subject: string, body = named(subject)) {
  const response = await fetch(`${url}/subjects/${subject}/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  })
  return `${response.status} ${await response.text()}`
}

/** Repeats it until it succeeds. A first request starts the thread, which may use up its time. */
function registerPatiently(...request: Parameters<typeof register>): Promise<string> {
  return eventually(`a version of ${request[1]}`, async () => {
    const response = await register(...request)
    expect(response).toMatch(/^200/)
    return response
  })
}

/** On its clock, the time for a schema is over only when the test says so. */
async function startNode() {
  let lastLimit = (): void => {}
  const clock: Clock = {
    ...nodeClock,
    after(delayMs, callback) {
      if (delayMs === INSPECTION_MS) lastLimit = callback
      return nodeClock.after(delayMs === INSPECTION_MS ? 600_000 : delayMs, callback)
    },
  }
  const settings = {
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'schema.registry.listener': '127.0.0.1:0',
  }
  const node = await startInProcess(settings, { clock })
  const bootstrap = `127.0.0.1:${node.port('PLAINTEXT')}`
  const client = new TestClient(bootstrap)
  const postMessage = Reflect.get(MessagePort.prototype, 'postMessage')
  const posted = vi.spyOn(MessagePort.prototype, 'postMessage')
  onTestFinished(async () => {
    posted.mockRestore()
    await client.close()
    await node.stop()
  })
  /** The next call of the thread is never answered, as if its schema kept it busy for ever. Its port closes when it ends. */
  const stall = () =>
    new Promise<{ port: MessagePort; expire: () => void }>((resolve) => {
      posted.mockImplementation(function (
        this: MessagePort,
        message: { name?: string } | null,
        ...rest
      ) {
        // A node has other threads too.
        if (message?.name !== 'read') return Reflect.apply(postMessage, this, [message, ...rest])
        posted.mockReset()
        resolve({ port: this, expire: lastLimit })
      })
    })
  return { ...node, url: node.schemaRegistryUrl, bootstrap, client, posted, stall }
}

test('trap: a deeply nested schema ends with an error, in a thread', async () => {
  const { url, posted } = await startNode()
  const list = { type: 'record', name: 'L', fields: [{ name: 'next', type: ['null', 'L'] }] }
  await registerPatiently(url, 'list', { schema: JSON.stringify(list) })
  const schemas = [
    { schema: `${'{"type":"array","items":'.repeat(20_000)}"int"${'}'.repeat(20_000)}` },
    { schemaType: 'JSON', schema: `${'{"not":'.repeat(20_000)}{}${'}'.repeat(20_000)}` },
    { schemaType: 'PROTOBUF', schema: `${'message M {'.repeat(20_000)}${'}'.repeat(20_000)}` },
  ]
  for (const body of schemas) {
    posted.mockClear()
    expect(await register(url, 'bad', body)).toMatch(/^422 {"error_code":42201/)
    expect(posted).toHaveBeenCalledWith(expect.objectContaining({ name: 'read' }), [])
  }
})

test('trap: a schema that takes too long holds up nobody else, and costs only its thread', async () => {
  const { url, client, stall } = await startNode()
  await registerPatiently(url, 'first')
  const stalling = stall()
  const slow = register(url, 'slow')
  const { port, expire } = await stalling

  await client.createTopic('orders')
  await client.mustWrite('orders', 'meanwhile')
  expect((await fetch(`${url}/schemas/ids/1`)).status).toBe(200)

  const ended = once(port, 'close')
  expire()
  expect(await slow).toMatch(/^500 {"error_code":50002.*try again/)
  await ended
  await registerPatiently(url, 'slow')
})

test('a node stops cleanly with open requests and a busy thread', async () => {
  const node = await startNode()
  await registerPatiently(node.url, 'first')
  const stalling = node.stall()
  // On a slow machine the port may close before the answer is sent.
  const open = ['a', 'b'].map((it) => register(node.url, it).catch(() => '"error_code":50004'))
  const ended = once((await stalling).port, 'close')
  await node.stop()
  await ended
  for (const response of await Promise.all(open)) expect(response).toContain('"error_code":50004')
  expect(node.log.filter((line) => line.startsWith('error'))).toEqual([])
})

test('trap: a topic that could lose schemas is refused, with the command that fixes it', async () => {
  const { url, client, bootstrap } = await startNode()
  const fix = async (reason: RegExp): Promise<void> => {
    const refusal = await eventually(`the refusal ${reason}`, async () => {
      const response = await register(url, 'a')
      return reason.test(response) ? response : undefined
    })
    expect(refusal).toMatch(/^500 {"error_code":50001/)
    const [, command = ''] = /'highwater ([^']+)'/.exec(refusal) ?? []
    const { code, stderr } = await highwater([
      ...command.split(' '),
      '--bootstrap',
      bootstrap,
      '--yes',
    ])
    expect(code, stderr).toBe(0)
  }
  // A client that mentions the topic creates it with the broker's defaults.
  const configs = { 'flush.before.ack': 'false', 'unclean.leader.election.enable': 'true' }
  await client.createTopic(SCHEMAS_TOPIC, { configs })
  await fix(/retention would delete schemas/)
  await fix(/before they are on disk/)
  await fix(/a replica that lacks records/)
  await registerPatiently(url, 'a')
})

test('trap: so is a topic with several partitions', async () => {
  const { url, client, bootstrap } = await startNode()
  await client.createTopic(SCHEMAS_TOPIC, { partitions: 3 })
  expect(await register(url, 'a')).toMatch(/50001.*3 partitions.*'highwater topic delete _schemas'/)
  await highwater(['topic', 'delete', SCHEMAS_TOPIC, '--bootstrap', bootstrap, '--yes'])
  await registerPatiently(url, 'a')
})

test('acknowledged ids survive kill -9, and SIGTERM ends the thread', async () => {
  const [port] = await freePorts(1)
  const url = `http://127.0.0.1:${port}`
  const node = await HighwaterNode.create({
    settings: { 'schema.registry.listener': `127.0.0.1:${port}` },
  })
  await node.start()
  await registerPatiently(url, 'first')
  const idOf = (response: string) => (JSON.parse(response.slice(4)) as { id: number }).id
  const acknowledged = new Map<string, number>()
  const registering = ['a', 'b', 'c'].map(async (prefix) => {
    for (let index = 0; index < 30; index++) {
      const response = await register(url, prefix + index).catch(() => null)
      if (response === null) return
      acknowledged.set(prefix + index, idOf(response))
      if (acknowledged.size === 20) await node.kill()
    }
  })
  await Promise.all(registering)
  await node.start()
  const nextId = idOf(await registerPatiently(url, 'next'))
  for (const [name, id] of acknowledged) {
    expect(await (await fetch(`${url}/schemas/ids/${id}/schema`)).json()).toMatchObject({ name })
    expect(nextId).toBeGreaterThan(id)
  }
  await node.stop()
})
