/** Checks on how full stores are, and on messages that are waiting in stores. Pure. */
import { isoTime } from '#foundation/base'
import type { ClusterFacts } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkStores({ stores = [] }: ClusterFacts): Finding[] {
  const waits = stores.flatMap(({ store, waits: own }) =>
    own.map(({ text, error, isOverdue, count }) => ({
      isStuck: isOverdue || error !== null,
      count,
      evidence: `${store}: ${text}${error ? `. Fails since ${isoTime(error.sinceMs)}: ${error.message}` : ''}`,
    })),
  )
  const filling = stores.filter(({ isFilling }) => isFilling)
  return [
    ...findingOf(
      waits.flatMap((it) => (it.isStuck ? it.evidence : [])),
      {
        check: 'store-overdue',
        severity: 'warning',
        problem: 'These outboxes, timers and inboxes of stores fail, or are over a minute behind',
        advice:
          "Start an instance that serves them, or remove the cause of the error. 'highwater store discard' gives up a message, and 'highwater store seek' moves an inbox. With '--to none' it ends this warning for one that no program has any more",
      },
    ),
    ...findingOf(
      filling.map(({ store, percentFull }) => `${store}: ${percentFull} % of its sizeBytesMax`),
      {
        check: 'store-filling',
        severity: 'warning',
        problem: 'These stores are nearly full, and a full store refuses to grow',
        advice: 'Raise sizeBytesMax, lower keepIdsMs, or delete rows',
      },
    ),
    ...findingOf(
      waits.flatMap((it) => (!it.isStuck && it.count ? it.evidence : [])),
      {
        check: 'store-waiting',
        severity: 'note',
        problem: 'This waits in stores, and is not late',
        advice: 'It is handled only while an instance runs that serves it',
      },
    ),
  ]
}
