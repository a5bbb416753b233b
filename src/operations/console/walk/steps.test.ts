import { expect, it } from 'vitest'
import type { WalkSettings } from '../contract/index.ts'
import { stepsOf } from './steps.ts'

/** The ack comes at 2 ms. The nodes notice everything later, and node 3 is out of sync. */
function story(settings: Partial<WalkSettings>): string {
  const steps = stepsOf({
    settings: { acks: 'all', minInSync: 2, flushBeforeAck: false, flushMs: null, ...settings },
    leader: 1,
    inSync: new Set([1, 2]),
    sentMs: 100,
    ackedMs: 102,
    nodes: new Map([
      [1, { logEnd: 103, highWatermark: 105, durableEnd: 107 }],
      [2, { logEnd: 104 }],
      [3, { logEnd: 106 }],
    ]),
  })
  return steps.map(({ kind, node, afterMs }) => `${kind} ${node}@${afterMs}`).join(', ')
}

it('lists only what acks=all waited for before the ack', () => {
  expect(story({})).toBe(
    'sent 1@0, appended 1@2, copied 2@2, committed 1@2, acked 1@2, copied 3@6, flushed 1@7',
  )
})

it('lets acks=1 wait for the leader alone, and invents no flush that nobody saw', () => {
  expect(story({ acks: '1', flushBeforeAck: true })).toBe(
    'sent 1@0, appended 1@2, flushed 1@2, acked 1@2, copied 2@4, committed 1@5, copied 3@6',
  )
})
