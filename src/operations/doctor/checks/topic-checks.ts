/** Checks on the replicas and settings of topics. Pure. */
import { partitionName } from '#foundation/base'
import { racksOf } from '../facts/cluster-facts.ts'
import type { ClusterFacts } from '../facts/cluster-facts.ts'
import { commonRack, effectiveMinIsr, guardOf, settingText } from '../facts/topic-facts.ts'
import type { PartitionFacts, Racks, TopicFacts } from '../facts/topic-facts.ts'
import { findMixedFlushing } from '../mixed-flushing.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkTopics(facts: ClusterFacts): Finding[] {
  return [
    ...partitionsNow(facts),
    ...replicas(facts),
    ...promises(facts),
    ...flushing(facts),
    ...mixedFlushing(facts),
  ]
}

function partitionsNow({ topics, health }: ClusterFacts): Finding[] {
  return [
    ...findingOf(health.leaderless, {
      check: 'offline-partitions',
      severity: 'critical',
      problem: 'Nobody leads these partitions: they can neither be read nor written',
      advice:
        "Start the brokers that hold their replicas; 'highwater topic describe --offline' names them",
    }),
    ...findingOf(
      eachPartition(topics, (topic, partition) => {
        const { inSync } = partition
        const wanted = effectiveMinIsr(topic, partition)
        if (inSync.length >= wanted) return null
        return `${inSync.length} in sync, ${settingText(topic.minInsyncReplicas)}`
      }),
      {
        check: 'under-min-isr',
        severity: 'critical',
        problem: 'Fewer replicas are in sync than min.insync.replicas: acks=all is refused',
        advice:
          "Bring the missing brokers back; 'highwater topic describe --under-min-isr' names them",
      },
    ),
    ...findingOf(health.underReplicated, {
      check: 'under-replicated',
      severity: 'warning',
      problem: 'Not all replicas are in sync',
      advice: "Look at the brokers that lag: 'highwater topic describe --under-replicated'",
    }),
  ]
}

function replicas({ topics, brokers }: ClusterFacts): Finding[] {
  const isAlone = brokers.length === 1
  const racks = racksOf({ brokers })
  const named = new Set(brokers.map(({ rack }) => rack).filter((rack) => rack !== null))
  return [
    ...findingOf(
      eachTopic(topics, ({ partitions }) => {
        const count = partitions.filter((it) => it.replicas.length === 1).length
        return count === 0 ? null : `${count} of ${partitions.length} partitions`
      }),
      {
        check: 'one-replica',
        severity: isAlone ? 'note' : 'warning',
        problem:
          'There is one replica: a lost disk loses everything, a broker that is down stops it',
        advice: isAlone
          ? "Keep a backup (backup.url), or grow to three machines: 'highwater cluster grow'"
          : "Add replicas: 'highwater reassign plan <topic> --replicas 3'",
      },
    ),
    ...findingOf(
      eachPartition(topics, (_, partition) => {
        const rack = partition.replicas.length > 1 && named.size > 1 && commonRack(partition, racks)
        return rack ? `brokers ${partition.replicas.join(', ')} in ${rack}` : null
      }),
      {
        check: 'replicas-in-one-rack',
        severity: 'warning',
        problem: 'All replicas stand in one rack, and the cluster has others',
        advice: "Spread them: 'highwater reassign plan <topic>' places replicas over racks",
      },
    ),
  ]
}

function promises({ topics }: ClusterFacts): Finding[] {
  const hasReplicas = ({ partitions }: TopicFacts): boolean =>
    partitions.some((it) => it.replicas.length > 1)
  const replicated = topics.filter(hasReplicas)
  return [
    ...findingOf(
      eachTopic(replicated, ({ minInsyncReplicas }) =>
        Number(minInsyncReplicas.value) > 1 ? null : settingText(minInsyncReplicas),
      ),
      {
        check: 'min-isr-1',
        severity: 'warning',
        problem: 'acks=all is answered although the leader alone has the record',
        advice: "'highwater config set topic <topic> min.insync.replicas=2', with three replicas",
      },
    ),
    ...findingOf(
      eachTopic(replicated, ({ partitions, minInsyncReplicas }) => {
        const isAll = partitions.some(
          ({ replicas: { length } }) => length > 1 && Number(minInsyncReplicas.value) >= length,
        )
        return isAll ? settingText(minInsyncReplicas) : null
      }),
      {
        check: 'min-isr-all',
        severity: 'note',
        problem:
          'Every replica must be in sync for acks=all: one broker that is down stops writers',
        advice: 'Have one replica more than min.insync.replicas',
      },
    ),
    ...findingOf(
      eachTopic(replicated, ({ uncleanElection }) =>
        uncleanElection.value === 'true' ? settingText(uncleanElection) : null,
      ),
      {
        check: 'unclean-election',
        severity: 'warning',
        problem: 'A replica that is not in sync may be elected: what it lacks is lost',
        advice: "'highwater config set topic <topic> unclean.leader.election.enable=false'",
      },
    ),
  ]
}

function flushing(facts: ClusterFacts): Finding[] {
  const { topics } = facts
  const racks = racksOf(facts)
  return [
    ...findingOf(
      eachTopic(topics, (topic) => {
        const exposed = topic.partitions.filter((it) => isLostWithOneDomain(topic, it, racks))
        const { flushBeforeAck, flushMessages } = topic
        const where = settingText(flushBeforeAck ?? flushMessages)
        return exposed.length === 0
          ? null
          : `${exposed.length} of ${topic.partitions.length} partitions, ${where}`
      }),
      {
        check: 'page-cache-in-one-domain',
        severity: 'warning',
        problem:
          'Acknowledged from the page cache, and all replicas may lose power together: what was not flushed is gone then',
        advice:
          'Name racks (broker.rack) and spread replicas over them; or, on Highwater, leave flush.before.ack at auto',
      },
    ),
    ...findingOf(
      eachTopic(topics, ({ flushBeforeAck, flushMs }) => {
        const isIgnored = flushBeforeAck === null && flushMs.origin === 'topic'
        return isIgnored ? settingText(flushMs) : null
      }),
      {
        check: 'flush-ms-ignored',
        severity: 'note',
        problem:
          'Apache Kafka looks at flush.ms only as often as log.flush.scheduler.interval.ms says: never, by default',
        advice: 'Set log.flush.scheduler.interval.ms on the brokers as well',
      },
    ),
  ]
}

/** A note, because Kafka promises nothing here, and a warning would change the exit code. */
function mixedFlushing(facts: ClusterFacts): Finding[] {
  const mixed = findMixedFlushing(facts.topics, racksOf(facts))
  if (mixed === null) return []
  const { topics, ...texts } = mixed
  const evidence = topics.map((topic) => `${topic}: acknowledged from the page cache`)
  return findingOf(evidence, { check: 'mixed-flushing', severity: 'note', ...texts })
}

/** Whether one power cut can lose acknowledged records: they are not flushed, and the replicas are not known to span two racks. */
function isLostWithOneDomain(topic: TopicFacts, partition: PartitionFacts, racks: Racks): boolean {
  const named = partition.replicas
    .map((id) => racks.get(id) ?? null)
    .filter((rack) => rack !== null)
  const spansRacks = named.some((rack) => rack !== named[0])
  return !spansRacks && guardOf(topic, partition, 'all', racks).flushedBy !== 'all'
}

function eachTopic(
  topics: readonly TopicFacts[],
  look: (topic: TopicFacts) => string | null,
): string[] {
  return topics.flatMap((topic) => {
    const found = look(topic)
    return found === null ? [] : [`${topic.topic}: ${found}`]
  })
}

function eachPartition(
  topics: readonly TopicFacts[],
  look: (topic: TopicFacts, partition: PartitionFacts) => string | null,
): string[] {
  const evidence: string[] = []
  for (const topic of topics) {
    for (const partition of topic.partitions) {
      const found = look(topic, partition)
      if (found !== null)
        evidence.push(`${partitionName(topic.topic, partition.partition)}: ${found}`)
    }
  }
  return evidence
}
