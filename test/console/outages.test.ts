/** What the console says of topics while nodes are down, on simulated nodes. */
import { expect, test } from 'vitest'
import { createTopics } from '#client/admin'
import { serviceSentence, serviceText } from '../../console-ui/state/service.ts'
import { serviceOf } from '../../src/operations/console/core/service.ts'
import { topicOf } from '../../src/operations/doctor/facts.fixture.ts'
import type { Sketch } from '../../src/operations/doctor/facts.fixture.ts'
import { QueueWorld } from '../queue/queue-world.fixture.ts'
import { backEndOf } from './back-end.fixture.ts'

const ALL = [1, 2, 3]

test.for<[Sketch, down: number[], text: string]>([
  [{ on: ALL, min: 2 }, [], 'in sync'],
  [{ on: ALL, inSync: [1, 2], min: 2 }, [3], 'works, but lacks a replica'],
  [{ on: ALL, inSync: [1, 2], min: 3 }, [3], 'read only'],
  [{ on: [3], inSync: [] }, [3], 'no reads or writes'],
  // Until the controller has acted, the metadata still names the dead nodes.
  [{ on: ALL, min: 1 }, [2, 3], 'read only'],
  [{ on: [2, 1, 3], min: 1 }, [2, 3], 'no reads or writes'],
])('a topic %j with the nodes %j down is listed as "%s"', ([sketch, down, text]) => {
  expect(
    serviceText(serviceOf([topicOf(sketch)], { down: new Set(down), lacksController: false })),
  ).toBe(text)
})

test('nothing is claimed about writes that depend on a hidden setting', () => {
  const topic = { ...topicOf({ on: ALL, inSync: [1] }), areSettingsHidden: true } as const
  expect(serviceText(serviceOf([topic], { down: new Set(), lacksController: false }))).toBe(
    'can be read, writes unknown',
  )
})

test('a topic whose partitions differ says how many can do what', () => {
  const service = {
    offline: 1,
    endUnknown: 0,
    readOnly: 2,
    writesUnknown: 0,
    underReplicated: 0,
    whole: 3,
  }
  expect(serviceText(service)).toBe(
    'no reads or writes in 1 of 6 partitions; read only in 2 of 6 partitions',
  )
  expect(serviceSentence(service)).toBe(
    '1 partition can be neither read nor written. 2 partitions can be read, but not written with acks=all. 3 partitions can be read and written.',
  )
})

test('with a node down, each list and page tells the topics that work from those that do not', () => {
  const world = new QueueWorld()
  return world.run(async () => {
    await world.start(1, { 'http.listener': '127.0.0.1:9644' })
    await world.start(2)
    const topic = (name: string, replicas: number[], min: string) => ({
      name,
      assignments: [replicas],
      configs: [['min.insync.replicas', min]] as const,
    })
    const topics = [
      topic('a-works', [2, 1], '1'),
      topic('b-read', [1, 2], '2'),
      topic('c-off', [2], '1'),
    ]
    await createTopics(world.client(), topics)
    await world.sleep(2_000)
    world.node(2).kill()
    await world.sleep(30_000)

    const { view } = backEndOf(world, { search: '', limit: 50 })
    const texts = [
      'c-off: no reads or writes',
      'b-read: read only',
      'a-works: works, but lacks a replica',
    ]
    for (const name of ['topics', 'topicNames'] as const) {
      const { rows } = await view(name, { order: name === 'topics' ? '' : '-topic' })
      expect(rows.map((it) => `${it.topic}: ${serviceText(it.service)}`)).toEqual(texts)
    }
    expect(await view('outage')).toMatchObject({
      downNodes: [2],
      offline: { rows: ['c-off'] },
      readOnly: { rows: ['b-read'] },
      working: 1,
    })
    expect(await view('replicas', { topic: 'b-read' })).toMatchObject({
      service: { readOnly: 1 },
      partitions: { rows: [{ service: 'readOnly' }] },
    })
    expect(await view('service', { topics: ['c-off'] })).toMatchObject({ offline: 1 })
    expect((await view('nodeReplicas', { node: 2 })).rows).toMatchObject([
      { topic: 'c-off', role: 'down', service: 'offline' },
      { topic: 'b-read', role: 'down', service: 'readOnly' },
      { topic: 'a-works', role: 'down', service: 'underReplicated' },
    ])
  })
})
