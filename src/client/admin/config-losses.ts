/** Describes what a change of settings would destroy: configured values, and stored records. */
import { counted, formatSize, partitionName } from '#foundation/base'
import type { PartitionMap } from '#foundation/base'
import { synonymsOfTopicKey } from '#kafka/metadata'
import type { ClusterClient, TopicMetadata } from '../cluster-client.ts'
import { listOffsets } from '../offsets/list-offsets.ts'
import type { LogEnds } from '../offsets/offset-spec.ts'
import { nullOnError } from '../partial.ts'
import { logEndsInBulk } from './bulk-offsets.ts'
import type { LedPartition } from './bulk-offsets.ts'
import { outlookOf } from './config-outlook.ts'
import type { Outlook } from './config-outlook.ts'
import { describeConfigs, targetText } from './configs.ts'
import type { ConfigChange, ConfigTarget } from './configs.ts'
import { ledPartitions, recordsIn, uncleanElectionLosses } from './losses.ts'
import { topicSizes } from './topic-sizes.ts'
import type { TopicSize } from './topic-sizes.ts'
import { readableSetting } from './units.ts'

/** The keys of a topic that decide whether its records stay. */
const KEYS = [
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'unclean.leader.election.enable',
] as const
type Values = Outlook<(typeof KEYS)[number]>['after']

const SUSPENDED = 'retention.suspended'

/**
 * Returns one sentence for each loss, and none if the records that exist now stay. What cannot be
 * found out counts as a loss, and the sentence says why.
 */
export async function configLosses(
  client: ClusterClient,
  target: ConfigTarget,
  changes: readonly ConfigChange[],
): Promise<string[]> {
  if (target.kind === 'broker-logger') return []
  const doubts: string[] = []
  const doubt = ({ message }: Error): void =>
    void doubts.push(`What is lost is not known: ${message}`)
  const values = await nullOnError(removedValues(client, target, changes), doubt)
  const records = await nullOnError(recordLosses(client, target, changes), doubt)
  return [...(values ?? []), ...(records ?? []), ...new Set(doubts)]
}

async function removedValues(
  client: ClusterClient,
  target: ConfigTarget,
  changes: readonly ConfigChange[],
): Promise<string[]> {
  const removed = new Set(changes.filter(({ value }) => value === null).map(({ name }) => name))
  if (removed.size === 0) return []
  const own = target.kind === 'broker' && target.name === '' ? 'all brokers' : target.kind
  return (await describeConfigs(client, target))
    .filter(({ name, source }) => removed.has(name) && source === own)
    .map(({ name, value }) => {
      const what = value === null ? `the secret ${name}` : `${name}=${shown(name, value)}`
      return `Would remove ${what} from ${targetText(target)}`
    })
}

async function recordLosses(
  client: ClusterClient,
  target: ConfigTarget,
  changes: readonly ConfigChange[],
): Promise<string[]> {
  const resumes = await resumesRetention(client, target, changes)
  if (!resumes && !changes.some(({ name }) => keysOf(target).includes(name))) return []
  const stricter = new Map<string, Threats>()
  for (const { topic, before, after } of await outlookOf(client, target, changes, KEYS)) {
    const kept = resumes ? { ...before, 'retention.ms': '-1', 'retention.bytes': '-1' } : before
    const threats = threatsOf(kept, after)
    if (Object.values(threats).some((it) => it !== null && it !== false))
      stricter.set(topic, threats)
  }
  const offsets = resumes ? ['Would let the offsets of idle groups expire again'] : []
  return [...(stricter.size === 0 ? [] : await lossesBy(client, stricter)), ...offsets]
}

function keysOf({ kind }: ConfigTarget): readonly string[] {
  if (kind === 'topic') return KEYS
  return kind === 'broker' ? KEYS.flatMap(synonymsOfTopicKey).map(({ key }) => key) : []
}

async function resumesRetention(
  client: ClusterClient,
  target: ConfigTarget,
  changes: readonly ConfigChange[],
): Promise<boolean> {
  const change = changes.find(({ name }) => name === SUSPENDED)
  if (target.kind !== 'broker' || change === undefined || isTrue(change.value)) return false
  const values = await describeConfigs(client, target)
  return values.some(({ name, value }) => name === SUSPENDED && isTrue(value))
}

function isTrue(value: string | null): boolean {
  return value?.trim().toLowerCase() === 'true'
}

/** In which ways a topic would keep less than before. A limit is null unless it is a lower one. */
interface Threats {
  readonly retentionMs: number | null
  readonly retentionBytes: number | null
  readonly compacts: boolean
  readonly electsUnclean: boolean
}

function threatsOf(before: Values, after: Values): Threats {
  const limit = (values: Values, key: keyof Values): number =>
    values['cleanup.policy'].includes('delete') && /^\s*\+?\d/.test(values[key])
      ? Number(values[key])
      : Infinity
  const lowered = (key: keyof Values): number | null =>
    limit(after, key) < limit(before, key) ? limit(after, key) : null
  const begins = (holds: (values: Values) => boolean): boolean => holds(after) && !holds(before)
  return {
    retentionMs: lowered('retention.ms'),
    retentionBytes: lowered('retention.bytes'),
    compacts: begins((values) => values['cleanup.policy'].includes('compact')),
    electsUnclean: begins((values) => isTrue(values['unclean.leader.election.enable'])),
  }
}

/** What the logs of the threatened topics hold. */
interface Contents {
  readonly ends: PartitionMap<LogEnds>
  /** Where each log would start. A partition is missing if that is not known. */
  readonly young: ReadonlyMap<string, number>
  readonly sizes: ReadonlyMap<string, TopicSize>
}

async function lossesBy(
  client: ClusterClient,
  threats: ReadonlyMap<string, Threats>,
): Promise<string[]> {
  const { topics, brokers } = await client.metadata([...threats.keys()])
  const partitions = ledPartitions(topics)
  const ends = await logEndsInBulk(client, partitions)
  const limited = topics.filter(({ name }) => threats.get(name ?? '')?.retentionBytes !== null)
  const contents = {
    ends,
    young: await firstYoungOffsets(client, partitions, threats, ends),
    sizes: await topicSizes(client, limited, () => {}),
  }
  return topics
    .toSorted((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1))
    .flatMap((topic) => {
      const threat = threats.get(topic.name ?? '')
      if (threat === undefined) return []
      const elections = threat.electsUnclean ? uncleanElectionLosses([topic], brokers) : []
      return [...cleanupLosses(topic, threat, contents), ...elections]
    })
}

async function firstYoungOffsets(
  client: ClusterClient,
  partitions: readonly LedPartition[],
  threats: ReadonlyMap<string, Threats>,
  ends: PartitionMap<LogEnds>,
): Promise<Map<string, number>> {
  const young = new Map<string, number>()
  const reachable = partitions.filter((it) => ends.get(it) !== undefined)
  const byAge = Map.groupBy(reachable, ({ topic }) => threats.get(topic)?.retentionMs ?? null)
  for (const [retentionMs, some] of byAge) {
    if (retentionMs === null) continue
    const sinceMs = Math.max(Math.floor(client.io.clock.wallMs()) - retentionMs, 0)
    const offsets = await listOffsets(client, some, sinceMs)
    for (const it of some) {
      const offset = offsets.get(partitionName(it)) ?? -1
      young.set(partitionName(it), offset < 0 ? (ends.get(it)?.end ?? 0) : offset)
    }
  }
  return young
}

/** Retention deletes whole segments, and offsets may have gaps, so each figure is an upper bound. */
function cleanupLosses(
  topic: TopicMetadata,
  { retentionMs, retentionBytes, compacts }: Threats,
  { ends, young, sizes }: Contents,
): string[] {
  const partitions = ledPartitions([topic])
  const records = recordsIn(partitions, ends)
  if (records === 0) return []
  const of = `of topic '${topic.name ?? ''}'`
  const lines: string[] = []
  if (retentionMs !== null) {
    const old = recordsIn(partitions, ends, young)
    const which =
      old === null ? 'the records' : `up to ${old} of the ${counted(records ?? 0, 'record')}`
    const age = shown('retention.ms', String(retentionMs))
    if (old !== 0) lines.push(`Would let retention delete ${which} ${of}: those older than ${age}`)
  }
  if (retentionBytes !== null) {
    const excess = sizes
      .get(topic.name ?? '')
      ?.partitionBytes?.reduce((sum, size) => sum + Math.max(size - retentionBytes, 0), 0)
    const which = excess === undefined ? 'the oldest records' : `up to ${formatSize(excess)}`
    const beyond = `what a partition holds beyond ${formatSize(retentionBytes)}`
    if (excess !== 0) lines.push(`Would let retention delete ${which} ${of}: ${beyond}`)
  }
  if (compacts) {
    const kept = 'only the newest record of each key stays, and none without a key'
    lines.push(`Would let compaction delete records ${of}: ${kept}`)
  }
  return lines
}

function shown(key: string, value: string): string {
  return readableSetting(key, value) ?? value
}
