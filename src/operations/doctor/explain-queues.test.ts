import { expect, test } from 'vitest'
import { explainQueues } from './explain-queues.ts'
import { topicOf } from './facts.fixture.ts'
import type { Sketch } from './facts.fixture.ts'

const STATE = '__share_group_state'
const OFFSETS = '__consumer_offsets'
const RACKS = new Map(['a', 'b', 'c'].map((rack, index) => [index + 1, rack]))

/** The failures after which an accepted record may come again, each with its cause, and the advice. */
function explain(state: Partial<Sketch>, offsets: Partial<Sketch>) {
  const usual = { on: [1, 2, 3], min: 2 }
  const topics = [
    topicOf({ ...usual, name: OFFSETS, ...offsets }),
    topicOf({ ...usual, name: STATE, ...state }),
  ]
  const { statements = [], advice } = explainQueues(topics, RACKS) ?? {}
  const again = statements.filter(({ verdict }) => verdict !== 'never again')
  return { again: Object.fromEntries(again.map((it) => [it.failure, it.topic])), advice }
}

test('an accept survives every failure only if both internal topics flush', () => {
  const flushed = { flush: 'true' }
  expect(explain(flushed, flushed)).toEqual({ again: {}, advice: [] })
  const ofAll = 'highwater config set broker default log.flush.before.ack=true'
  expect(explain({}, {})).toEqual({ again: { powerOfAllNodes: STATE }, advice: [ofAll] })
  expect(explain(flushed, { flush: 'false' })).toEqual({
    again: { powerOfAllNodes: OFFSETS },
    advice: [ofAll, `highwater config set topic ${OFFSETS} flush.before.ack=true`],
  })
})

test('the advice names what is weak, in words that the cluster knows', () => {
  expect(explain({ flush: null, min: 1 }, { on: [1] })).toMatchObject({
    again: { powerOfOneNode: STATE, diskOfOneNode: OFFSETS },
    advice: [
      'highwater config set broker default log.flush.interval.messages=1',
      `highwater config set topic ${STATE} min.insync.replicas=2`,
      `highwater reassign plan ${OFFSETS} --replicas 3`,
    ],
  })
})

test('nothing is said before the first queue, or about settings that are hidden', () => {
  const offsets = topicOf({ name: OFFSETS, on: [1] })
  const hidden = { ...topicOf({ name: STATE, on: [1] }), areSettingsHidden: true } as const
  expect(explainQueues([offsets], RACKS)).toBeNull()
  expect(explainQueues([offsets, hidden], RACKS)).toBeNull()
})
