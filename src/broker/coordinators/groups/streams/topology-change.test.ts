import { expect, test } from 'vitest'
import { clusterOf, Harness, TOPOLOGY } from './harness.fixture.ts'
import type { Subtopology, Topology } from './topology.ts'

function changed(change: Partial<Subtopology>): { topology: Topology } {
  const subtopologies = TOPOLOGY.subtopologies.map((it, at) =>
    at === 1 ? { ...it, ...change } : it,
  )
  return { topology: { ...TOPOLOGY, subtopologies } }
}

function withStore(fields: object) {
  const store = { name: 'store', partitions: 0, replicationFactor: 0, topicConfigs: [] }
  return changed({ stateChangelogTopics: [{ ...store, ...fields }] })
}

/** 'a' waits for internal topics with three replicas. */
function waiting(): Harness {
  const core = new Harness(clusterOf({}, { in: 2 }))
  expect(core.enter('a', withStore({ replicationFactor: 3 }))).toBe('2 [/] status 3')
  return core
}

test.for([true, false])(
  'a group without tasks takes fewer replicas (the first member stays: %s)',
  (stays) => {
    const core = waiting()
    if (!stays) core.beat('a', -1)
    expect(core.enter('b', withStore({ replicationFactor: 1 }))).toMatch(/status 3$/)
    expect(core.last.missingTopics).toContainEqual(
      expect.objectContaining({ name: 'store', replicationFactor: 1 }),
    )
    for (const name of ['again', 'store']) core.cluster.grow(name, 2)
    core.settle()
    expect(core.described().groupState).toBe('Stable')
    core.checkReplay()
  },
)

test('a group without tasks takes other topics only from its sole member', () => {
  const core = waiting()
  expect(core.enter('b', withStore({ name: 'other' }))).toBe('error 42')
  expect(core.last.errorMessage).toContain('Stop its other members first')
  core.beat('a', -1)
  core.enter('b', withStore({ name: 'other' }))
  expect(core.last.missingTopics?.map(({ name }) => name).sort()).toEqual(['again', 'other'])
  core.checkReplay()
})

test.for([
  [
    withStore({ replicationFactor: 1 }),
    'the replication.factor of store (only the group: the default; only this member: 1)',
  ],
  [
    withStore({ name: 'other' }),
    'the changelogs of subtopology 1 (only the group: store; only this member: other)',
  ],
  [
    withStore({ topicConfigs: [{ key: 'a', value: '1' }] }),
    'the settings of store (only the group: none; only this member: a=1)',
  ],
  [changed({ sourceTopics: ['more'] }), 'the source topics of subtopology 1'],
  [changed({ subtopologyId: '2' }), 'the subtopologies (only the group: 1; only this member: 2)'],
  [{ topology: { ...TOPOLOGY, epoch: 1 } }, 'the epoch'],
] as const)(
  'a group that has had tasks refuses another topology, and names what differs (%#)',
  ([fields, words]) => {
    const core = new Harness()
    core.enter('a')
    core.beat('a', -1)
    core.written()
    expect([core.enter('b', fields), core.written()]).toEqual(['error 42', ''])
    expect(core.last.errorMessage).toContain(`they differ in ${words}`)
  },
)
