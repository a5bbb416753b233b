/** `_schemas` with records that this registry has not written. */
import { expect, test } from 'vitest'
import { SCHEMAS_TOPIC } from '#kafka/metadata'
import { createTopic } from '#client/admin'
import type { SimulatedNode } from '../../harness/test-world.ts'
import {
  ask,
  COMPACTING,
  erase,
  named,
  nameOf,
  register,
  RegistryWorld,
  SOUND,
} from './nodes.fixture.ts'
import type { Entry } from './nodes.fixture.ts'

const ci = { tags: 'ci' }

function withTopic(story: (world: RegistryWorld, node: SimulatedNode) => Promise<void>) {
  const world = new RegistryWorld(COMPACTING)
  return world.run(async () => {
    const node = await world.start()
    await createTopic(world.client, { name: SCHEMAS_TOPIC, configs: SOUND })
    await world.sleep(100)
    await story(world, node)
  })
}

function versionOf(subject: string, version: number, id: number, more = {}): Entry {
  const value = { subject, version, id, ...named(subject), deleted: false, ...more }
  return [{ keytype: 'SCHEMA', subject, version, magic: 1 }, value]
}

const reportsOf = ({ log }: SimulatedNode) => log.filter((it) => it.includes('record.foreign'))

test('a topic loads as Confluent writes it', () =>
  withTopic(async (world, node) => {
    const reference = { name: 'item', subject: 'item', version: 1 }
    const proto = { schemaType: 'PROTOBUF', schema: 'syntax = "proto3";\n\nmessage M {}\n' }
    await world.write([
      [{ keytype: 'NOOP', magic: 0 }, null],
      [{ keytype: 'CONFIG', subject: null, magic: 0 }, { compatibilityLevel: 'FULL' }],
      [
        { keytype: 'CONFIG', subject: 'item', magic: 0 },
        { subject: 'item', compatibilityLevel: 'NONE' },
      ],
      [
        { keytype: 'MODE', subject: 'item', magic: 0 },
        { subject: 'item', mode: 'READONLY' },
      ],
      versionOf('item', 1, 1, { offset: 4, ts: 1_700_000_000_000 }),
      versionOf('order', 1, 2, { references: [reference] }),
      versionOf('proto', 1, 3, proto),
      versionOf('old', 1, 4),
      [
        { keytype: 'DELETE_SUBJECT', subject: 'old', magic: 0 },
        { subject: 'old', version: 1 },
      ],
      versionOf('erased', 1, 5),
      [versionOf('erased', 1, 5)[0], null],
    ])
    expect(await ask(node, 'GET /subjects')).toEqual(['item', 'order', 'proto'])
    expect(await ask(node, 'GET /subjects?deletedOnly=true')).toEqual(['old'])
    expect(await ask(node, 'GET /config')).toEqual({ compatibilityLevel: 'FULL' })
    expect(await ask(node, 'GET /config/item')).toEqual({ compatibilityLevel: 'NONE' })
    expect(await ask(node, 'GET /mode/item')).toEqual({ mode: 'READONLY' })
    expect(await ask(node, 'GET /schemas/ids/2')).toMatchObject({ references: [reference] })
    expect(await ask(node, 'GET /schemas/ids/3')).toMatchObject(proto)
    expect([await nameOf(node, 4), await nameOf(node, 5)]).toEqual(['old', null])
    expect([await register(node, 'item'), await register(node, 'fresh')]).toEqual([1, 6])
    expect(reportsOf(node)).toEqual([])
  }))

test('trap: a deleted schema does not return because its key had other bytes', ci, () =>
  withTopic(async (world, node) => {
    const [, value] = versionOf('a', 1, 1)
    await world.write([
      [{ keytype: 'SCHEMA', subject: 'a', version: 1, magic: 0 }, value],
      [{ subject: 'a', version: 1, magic: 1, keytype: 'SCHEMA' }, value],
      ['{ "keytype": "CONFIG", "subject": "a", "magic": 0 }', { compatibilityLevel: 'NONE' }],
    ])
    await erase(node, 'a')
    await world.forget('a')
    await world.start()
    expect(await ask(node, 'GET /subjects?deleted=true')).toEqual([])
    expect(await ask(node, 'GET /config/a?defaultToGlobal=true')).toEqual({
      compatibilityLevel: 'BACKWARD',
    })
  }),
)

test('trap: the records of another registry are applied, and never overwritten', ci, () =>
  withTopic(async (world, node) => {
    await ask(node, 'PUT /config', { compatibility: 'NONE' })
    await register(node, 'a')
    await world.write([versionOf('a', 2, 2, named('theirs'))])
    const ours = await ask(node, 'POST /subjects/a/versions', named('ours'))
    expect(ours).toMatchObject({ version: 3, id: 3 })
    expect(await nameOf(node, 2)).toBe('theirs')
    expect(reportsOf(node)).toEqual([])
  }),
)

test.for([
  ['a second schema for an id', versionOf('b', 1, 1), /gives id 1 to a second schema/],
  ['an unknown format', versionOf('a', 2, 7, { schemaType: 'XML' }), /is skipped/],
  ['a key that is no JSON', ['?', 'x'] as const, /is skipped/],
  ['a subject in a context', versionOf(':.eu:a', 1, 1), /belongs to a context/],
] as const)('trap: %s is reported, and stays', ci, ([, entry, report]) =>
  withTopic(async (world, node) => {
    await ask(node, 'PUT /config', { compatibility: 'NONE' })
    await register(node, 'a')
    await world.write([entry])
    const before = await world.read()
    await ask(node, 'POST /subjects/a/versions', named('next'))
    expect(reportsOf(node)).toEqual([expect.stringMatching(report)])
    expect(await nameOf(node, 1)).toBe('a')
    const foreignKey = before.at(-1)?.split(' ')[0] ?? ''
    expect((await world.read()).filter((it) => it.startsWith(foreignKey))).toEqual(before.slice(-1))
  }),
)

test('unknown types of key and unknown fields are kept', ci, () =>
  withTopic(async (world, node) => {
    await world.write([
      [{ keytype: 'ASSOC', resourceName: 'a', magic: 0 }, { lifecycle: 'STRONG' }],
      [
        { keytype: 'CONFIG', subject: 'a', magic: 0 },
        { compatibilityLevel: 'NONE', future: 1 },
      ],
      versionOf('a', 1, 1, { future: 2 }),
    ])
    await ask(node, 'PUT /config/a', { compatibility: 'FULL' })
    await ask(node, 'DELETE /subjects/a/versions/1')
    const lines = await world.read()
    expect(lines[0]).toContain('STRONG')
    expect(lines.at(-2)).toMatch(/"FULL".*"future":1/)
    expect(lines.at(-1)).toMatch(/"deleted":true.*"future":2/)
    expect(reportsOf(node)).toEqual([])
  }),
)
