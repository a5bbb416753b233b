/** What a node logs of a client that it cannot serve. */
import { expect, test } from 'vitest'

import { ZERO_UUID } from '#foundation/base'
import * as m from '#kafka/protocol'
import { ask } from '../harness/permissions/requests.ts'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'
import { RawClient } from '../harness/sasl/raw-client.ts'

/** Sends a request that is only a header. Null: the node has closed the connection. */
async function send(
  world: SecuredWorld,
  [apiKey, version]: readonly [number, number],
  clientId: string,
  port = 9092,
): Promise<Buffer | null> {
  const header = Buffer.alloc(10)
  header.writeInt16BE(apiKey, 0)
  header.writeInt16BE(version, 2)
  header.writeInt16BE(Buffer.byteLength(clientId), 8)
  const client = await RawClient.connect(world.io.network, 'm1', port)
  return client.bare(Buffer.concat([header, Buffer.from(clientId), Buffer.alloc(1)]))
}

/** Plays `act` against a node, and returns the warnings that it causes. */
function warningsOf(act: (world: SecuredWorld) => Promise<unknown>) {
  const world = new SecuredWorld()
  return world.run(async () => {
    await world.start(1, { 'group.coordinator.rebalance.protocols': 'classic,consumer' })
    const before = world.node(1).lines.length
    await act(world)
    const lines = world.node(1).lines.slice(before)
    return lines.filter(({ level }) => level === 'warn')
  })
}

test('an old version, an unknown API and one that is not served here name their client', async () => {
  const warnings = await warningsOf(async (world) => {
    expect(await send(world, [0, 2], 'billing')).toBeNull()
    expect(await send(world, [999, 0], 'strange')).toBeNull()
    expect(await send(world, [3, 1], 'lost', 9093)).toBeNull()
    // Asking for versions in one that is too new is how a client learns them.
    expect(await send(world, [18, 99], 'new')).not.toBeNull()
  })
  const event = 'request.unsupported'
  const host = expect.stringMatching(/./)
  expect(warnings).toMatchObject([
    { event, fields: { clientId: 'billing', host, api: 'Produce', version: 2 } },
    { event, fields: { clientId: 'strange', api: '999', version: 0 } },
    { event, fields: { clientId: 'lost', api: 'Metadata', listener: 'CONTROLLER' } },
  ])
  expect(warnings[0]?.message).toContain('Produce version 2: allowed are 3 to')
})

test('so do an old record format and a group protocol that is not served', async () => {
  const warnings = await warningsOf(async (world) => {
    const producer = await world.connectTo(1, { clientId: 'billing' })
    await ask(producer, 'CreateTopics', { name: 't', validateOnly: false })
    const topicId = world.node(1).running.metadata.image.topics.byName('t')?.id ?? ZERO_UUID
    const ofFormatOne = Buffer.alloc(34).fill(1, 16, 17)
    const topicData = [{ name: 't', topicId, partitionData: [{ index: 0, records: ofFormatOne }] }]
    await producer.send(m.ProduceRequest, m.ProduceResponse, { acks: 1, timeoutMs: 1, topicData })
    await ask(await world.connectTo(1, { clientId: 'audit' }), 'StreamsGroupHeartbeat')
  })
  expect(warnings).toMatchObject([
    { fields: { clientId: 'billing', api: 'Produce' }, message: expect.stringMatching(/format 1/) },
    { event: 'request.write_refused', fields: { clientId: 'billing', topic: 't' } },
    { fields: { clientId: 'audit', api: 'StreamsGroupHeartbeat' } },
  ])
})

test('a client that keeps trying gets a line a minute, and hides no other', async () => {
  const warnings = await warningsOf(async (world) => {
    for (let attempt = 0; attempt < 50; attempt++) await send(world, [1, 0], 'eager')
    await send(world, [1, 0], 'shy')
    await world.sleep(61_000)
  })
  expect(warnings.map(({ fields }) => [fields['clientId'], fields['suppressed']])).toEqual([
    ['eager', undefined],
    ['shy', undefined],
    ['eager', 49],
  ])
})

test('a client id is quoted, and cut if it is long', async () => {
  const [warning] = await warningsOf((world) => send(world, [0, 0], `a"\n${'b'.repeat(9_000)}`))
  expect(warning?.message).toContain(String.raw`client "a\"\nbbb`)
  expect(warning?.fields['clientId']).toHaveLength(256)
})
