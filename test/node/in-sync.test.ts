/**
 * `/health/in-sync` of whole nodes. `broker/http/in-sync.test.ts` has the rule's cases.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { LogError } from '#storage/log'
import { cluster } from './storage/nodes.fixture.ts'
import type { TestNode } from './storage/nodes.fixture.ts'

const BOTH = 'broker,controller'
const HTTP = { 'http.listener': '127.0.0.1:9644' }
const IN_SYNC = '200 in sync'

async function ask(node: TestNode, route = 'in-sync'): Promise<string> {
  const response = await node.get(`/health/${route}`)
  if (response === null) return 'closed'
  const { status, reason } = (await response.json()) as { status: string; reason?: string }
  return `${response.status} ${reason ?? status}`
}

async function threeNodes(settings = {}) {
  const nodes = await cluster([BOTH, BOTH, BOTH], { ...HTTP, ...settings })
  const [one, two, three] = nodes
  await one.start({}, [two, three])
  await one.create('t', [1, 2, 3], [1, 2, 3])
  for (const index of [0, 1]) expect(await one.produce('t', index)).toBe(0)
  return nodes
}

test('a restarted node is in sync only when it has caught up, and then stays so', async () => {
  const [one, two, three] = await threeNodes()
  const { network } = one.machine.world
  expect(await ask(three)).toBe(IN_SYNC)

  // Its own copy of the metadata still lists it in both in-sync sets.
  three.kill()
  network.block(three.machine, one.machine, 9092)
  await three.begin()
  for (let step = 0; step < 80; step++) {
    await three.pass(step < 50 ? 4 : 100)
    expect(await ask(three)).not.toBe(IN_SYNC)
  }
  expect(await ask(three, 'ready')).toBe('200 ready')
  expect(await ask(three)).toMatch(/^503 catching up: .* 2 of its 2 partitions/)

  network.heal()
  await three.pass(4_000)
  expect(await ask(three)).toBe(IN_SYNC)

  for (const node of [one, two]) node.kill()
  await three.pass(4_000)
  expect(await ask(three)).toBe(IN_SYNC)
  void three.running.stop()
  expect(await ask(three)).toMatch(/^503 stopping/)
})

test('a controller is in sync when it has the metadata log of a leader', async () => {
  const [one, two, three] = await cluster(['controller', 'controller', 'controller'], HTTP)
  await one.begin()
  await one.pass(5_000)
  expect(await ask(one)).toMatch(/^503 waiting for the metadata log/)
  await two.start({}, [three])
  await one.pass(3_000)
  expect(await ask(one)).toBe(IN_SYNC)

  // Nobody has asked this one while it had a leader.
  for (const node of [one, two]) node.kill()
  await three.pass(4_000)
  expect(await ask(three, 'ready')).toBe('200 ready')
  expect(await ask(three)).toMatch(/^503 waiting for the metadata log/)
})

test('a partition without a leader does not hold a broker back', async () => {
  const [controller, two, three] = await cluster(['controller', 'broker', 'broker'], HTTP)
  await controller.start({}, [two, three])
  await two.create('t', [2, 3])
  await three.stop()
  await two.stop()
  await three.start()
  const [partition] = three.running.metadata.image.topics.byName('t')?.partitions ?? []
  expect(partition).toMatchObject({ leader: -1, isr: [2] })
  expect(await ask(three)).toBe(IN_SYNC)
})

test('a failed log dir is named as the cause', async () => {
  const [, , three] = await threeNodes({ 'log.dirs': '/a,/b' })
  three.running.parts.logs.failDir('/b', new LogError('FAILED', 'The test says so'))
  await three.pass(1_000)
  expect(await ask(three)).toMatch(/^503 .* 1 of its 2 partitions.*failed log directories: 1/)
})
