/**
 * Checks on clients that make no progress: producers that brokers refuse, groups that stall, and
 * jobs that have failed. Pure.
 */
import { counted, formatAgo } from '#foundation/base'
import type { RefusedWrite } from '#kafka/http-reports'
import type { ClusterFacts, DiagnosedGroup } from '../facts/cluster-facts.ts'
import { findingOf } from './finding.ts'
import type { Finding } from './finding.ts'

export function checkClients(facts: ClusterFacts): Finding[] {
  return [...refusedWrites(facts), ...stalledGroups(facts), ...deadLettersOf(facts)]
}

function deadLettersOf({ deadLetters }: ClusterFacts): Finding[] {
  const evidence = [...(deadLetters ?? [])]
    .filter(([, count]) => count > 0)
    .map(([queue, count]) => `${queue}: ${counted(count, 'dead letter')}`)
  return findingOf(evidence, {
    check: 'dead-letters',
    severity: 'warning',
    problem: 'Jobs of these queues have failed for good',
    advice:
      "'highwater queue dead <queue>' says why. Then run them again with 'highwater queue retry', or give them up with 'highwater queue delete-dead'",
  })
}

function stalledGroups({ diagnosed = [] }: ClusterFacts): Finding[] {
  const sentencesOf = (check: string): string[] =>
    diagnosed.filter((it) => checkOf(it) === check).map(({ sentence }) => sentence)
  const advice = "'highwater group describe <group> --watch' says more, and what to do"
  return Object.entries(GROUP_CHECKS).flatMap(([check, kind]) =>
    findingOf(sentencesOf(check), { check, ...kind, advice }),
  )
}

/** A healthy group can look like those of the notes. */
const GROUP_CHECKS = {
  'groups-stalled': {
    severity: 'warning',
    problem: 'These groups do not get through their records',
  },
  'groups-without-commits': {
    severity: 'note',
    problem: 'These groups have not committed in some partitions while they were watched',
  },
  'groups-without-members': {
    severity: 'note',
    problem: 'These groups have no members: their consumers were stopped, or have crashed',
  },
} as const

function checkOf({ isProblem, findings }: DiagnosedGroup): keyof typeof GROUP_CHECKS | null {
  if (findings[0]?.cause === 'no-members') return 'groups-without-members'
  if (isProblem) return 'groups-stalled'
  const isQuiet = findings.some(({ cause }) => cause === 'rare-commits' || cause === 'no-offset')
  return isQuiet ? 'groups-without-commits' : null
}

/** A single refusal, or an older one, is only a note: the client may write again by now. */
const ONGOING_MS = 60_000

const PERMISSIONS =
  "grant the permission with 'highwater acl add'; the log's authorizer.denied names it"
const FENCED =
  'give each producer its own transactional.id, and end transactions within transaction.timeout.ms'

const REMEDIES: Readonly<Partial<Record<string, string>>> = {
  TOPIC_AUTHORIZATION_FAILED: PERMISSIONS,
  CLUSTER_AUTHORIZATION_FAILED: PERMISSIONS,
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: PERMISSIONS,
  NOT_ENOUGH_REPLICAS: 'bring the replicas back in sync',
  MESSAGE_TOO_LARGE: "send smaller batches, or raise the topic's max.message.bytes",
  RECORD_LIST_TOO_LARGE: "send smaller batches, or raise the topic's segment.bytes",
  INVALID_TIMESTAMP: "check the producer's clock, and the topic's message.timestamp.* limits",
  INVALID_PRODUCER_EPOCH: FENCED,
  PRODUCER_FENCED: FENCED,
  UNKNOWN_TOPIC_OR_PARTITION: 'create the topic, or correct its name in the client',
  UNSUPPORTED_VERSION: 'upgrade the client',
  UNSUPPORTED_COMPRESSION_TYPE: 'upgrade the client, or choose another codec',
  KAFKA_STORAGE_ERROR: "make room on the broker's disk, or replace it",
}

type Refusal = RefusedWrite & { readonly brokerId: number }

function refusedWrites({ brokers }: ClusterFacts): Finding[] {
  const all = brokers.flatMap(({ id, http }) =>
    (http?.report.refusedWrites ?? []).map((it) => ({ ...it, brokerId: id })),
  )
  // A consumer looks a topic up just as a producer does.
  const isLookup = ({ api }: Refusal): boolean => api === 'Metadata'
  return [
    ...findingOfRefusals(
      all.filter((it) => !isLookup(it)),
      'writes-refused',
      'Brokers have refused writes of these clients',
    ),
    ...findingOfRefusals(
      all.filter(isLookup),
      'topics-refused',
      'Brokers have refused these clients a topic, so that they could neither write nor read it',
    ),
  ]
}

function findingOfRefusals(refusals: Refusal[], check: string, problem: string): Finding[] {
  const isOngoing = refusals.some(({ count, lastAgoMs }) => count > 1 && lastAgoMs <= ONGOING_MS)
  const remedies = [...new Set(refusals.map(({ error }) => error))].map(
    (error) => `For ${error}, ${REMEDIES[error] ?? 'remove the cause that the message names'}`,
  )
  return findingOf(refusals.toSorted((a, b) => a.lastAgoMs - b.lastAgoMs).map(evidenceOf), {
    check,
    severity: isOngoing ? 'warning' : 'note',
    problem,
    advice: remedies.join('. '),
  })
}

function evidenceOf(refusal: Refusal): string {
  const { clientId, host, principal, api, topic, error, message, count, lastAgoMs } = refusal
  const who = `client ${JSON.stringify(clientId)} (${principal} at ${host})`
  const what = topic === null ? api : `topic ${topic}`
  const when = `${count === 1 ? 'once,' : `${count} times, last`} ${formatAgo(lastAgoMs)} ago`
  return `${who}, ${what}: ${error} from broker ${refusal.brokerId}, ${when}: ${message}`
}
