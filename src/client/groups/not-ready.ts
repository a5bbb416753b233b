/** Says why a streams group has members, but no tasks for them. */
import { someOf } from '#foundation/base'
import type { Case, Finding } from './finding.ts'
import { conditions, lastedMs } from './watch.ts'

export function notReady({ watch, patienceMs }: Case): Finding[] {
  const forMs = lastedMs(watch, conditions.notReady)
  const { topology } = watch.last.group
  if (forMs === null || topology === undefined) return []
  const { subtopologies, missingTopics } = topology
  const sources = new Set(subtopologies.flatMap(({ sourceTopics }) => sourceTopics))
  const missingSources = missingTopics.filter((topic) => sources.has(topic))
  if (missingSources.length > 0) {
    const reason = `it lacks the source topics ${someOf(missingSources)}`
    const advice = 'Create them, and start the application again if it has stopped.'
    return [{ cause: 'not-ready', reason, isSettled: true, advice }]
  }
  const finding = { cause: 'not-ready', isSettled: forMs >= patienceMs } as const
  if (missingTopics.length > 0) {
    const reason = `it lacks the internal topics ${someOf(missingTopics)}`
    const advice =
      "The broker creates them in the application's name. If that fails, the application's log says why: it may lack CREATE on them, ask for more replicas than there are brokers, or join topics of different sizes."
    return [{ ...finding, reason, advice }]
  }
  const advice =
    "The application's log names the topic. Topics that are joined need equal numbers of partitions. If a source topic has grown, reset the application, which deletes its internal topics. A topic that is being restored holds it up too."
  return [{ ...finding, reason: 'its topics do not fit its topology', advice }]
}
