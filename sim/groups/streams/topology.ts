/**
 * The application of the streams group: subtopology 0 reads the source topic and writes a
 * repartition topic, which subtopology 1 reads into a store.
 *
 * A task has the name of the partition that it reads. A standby task has a prefix too.
 */
import type { StreamsPlan } from '../profile.ts'
import { byTopic, keyOf, partitionOf, STREAMS_GROUP, WORDS } from '../scene.ts'
import { without } from '../sets.ts'

export const BY_WORD = `${STREAMS_GROUP}-by-word-repartition`
export const TOTALS = `${STREAMS_GROUP}-totals-changelog`
const SEEN = `${STREAMS_GROUP}-seen-changelog`
const INPUTS = [WORDS, BY_WORD]
const STANDBY = 'standby-'

export interface TaskIds {
  readonly subtopologyId: string
  readonly partitions: readonly number[]
}

export interface InternalTopic {
  readonly name: string
  readonly partitionCount: number
  readonly policy: 'delete' | 'compact'
}

/** As a heartbeat has it. */
export function topologyOf(plan: StreamsPlan) {
  const topic = (name: string, value: string, partitions = 0) => {
    const topicConfigs = [{ key: 'cleanup.policy', value }]
    return { name, partitions, replicationFactor: 0, topicConfigs }
  }
  const unused = { sourceTopicRegex: [], copartitionGroups: [] }
  const first = {
    subtopologyId: '0',
    sourceTopics: [WORDS],
    repartitionSourceTopics: [],
    repartitionSinkTopics: [BY_WORD],
    stateChangelogTopics: plan.repartitions === 0 ? [topic(SEEN, 'compact')] : [],
  }
  const second = {
    subtopologyId: '1',
    sourceTopics: [],
    repartitionSourceTopics: [topic(BY_WORD, 'delete', plan.repartitions)],
    repartitionSinkTopics: [],
    stateChangelogTopics: [topic(TOTALS, 'compact')],
  }
  return { epoch: 0, subtopologies: [first, second].map((one) => ({ ...one, ...unused })) }
}

/** What the brokers must create. */
export function internalTopicsOf({ partitions, repartitions }: StreamsPlan): InternalTopic[] {
  const partitionCount = repartitions || partitions
  const changelogs = repartitions === 0 ? [SEEN, TOTALS] : [TOTALS]
  return [
    { name: BY_WORD, partitionCount, policy: 'delete' },
    ...changelogs.map((name) => ({ name, partitionCount, policy: 'compact' as const })),
  ]
}

/** All tasks, while the source topic has so many partitions. */
export function tasksOf(plan: StreamsPlan, sourceCount: number): string[] {
  const of = (topic: string, length: number) =>
    Array.from({ length }, (_, partition) => keyOf({ topic, partition }))
  return [...of(WORDS, sourceCount), ...of(BY_WORD, plan.repartitions || plan.partitions)]
}

export function hasStore(plan: StreamsPlan, task: string): boolean {
  return plan.repartitions === 0 || partitionOf(task).topic === BY_WORD
}

export function asStandby(task: string): string {
  return STANDBY + task
}

/** Sorts names by their role, and takes the prefix off. */
export function rolesOf(names: Iterable<string>): { active: string[]; standby: string[] } {
  const active = [...names].filter((name) => !name.startsWith(STANDBY))
  const standby = without(names, active)
  return { active, standby: standby.map((name) => name.slice(STANDBY.length)) }
}

export function namesOf(active: readonly TaskIds[], standby: readonly TaskIds[]): Set<string> {
  const named = ({ subtopologyId, partitions }: TaskIds) =>
    partitions.map((partition) => keyOf({ topic: INPUTS[Number(subtopologyId)] ?? '', partition }))
  return new Set([...active.flatMap(named), ...standby.flatMap(named).map(asStandby)])
}

export function idsOf(tasks: Iterable<string>): TaskIds[] {
  return byTopic(tasks).map(({ topic, partitions }) => ({
    subtopologyId: String(INPUTS.indexOf(topic)),
    partitions,
  }))
}
