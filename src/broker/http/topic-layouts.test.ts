import { expect, test } from 'vitest'
import { topicLayoutsJson } from './topic-layouts.ts'

test('a large topic comes in small pieces, and stands for the topics with its settings', () => {
  const partitions = Array.from({ length: 1_000 }, (_, index) => ({
    index,
    leader: 2,
    replicas: [1, 2, 3],
    isr: [2, 3],
  }))
  const usual = new Map()
  const image = {
    topics: [
      ...['a', 'own', 'b'].map((name) => ({ name, partitions })),
      // Its default of min.insync.replicas is another.
      { name: 'single', partitions: [{ index: 0, leader: 1, replicas: [1], isr: [1] }] },
    ],
    configs: { ofTopic: (name: string) => (name === 'own' ? new Map() : usual) },
  }
  const pieces = [...topicLayoutsJson(image as never, null)]
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(2_000)
  const layouts = JSON.parse(pieces.join(''))
  expect(layouts).toMatchObject(['a', 'own', 'a', 'single'].map((settingsOf) => ({ settingsOf })))
  expect(layouts[2].partitions[999]).toEqual({
    partition: 999,
    leader: 2,
    replicas: [1, 2, 3],
    inSync: [2, 3],
  })
})
