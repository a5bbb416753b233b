/**
 * Determines with which versions a new schema must be compatible, and in which direction. Also
 * builds the error message for an incompatible schema.
 */
import type { Direction, Incompatibility } from '#kafka/schemas'
import type { Examiner } from '../inspection/examiner.ts'
import { propertyOf } from '../store/metadata.ts'
import type { Metadata } from '../store/metadata.ts'
import type { Version } from '../store/records.ts'
import type { RegistryState } from '../store/state.ts'
import { isLive } from './finding.ts'
import { reservedFields } from './metadata.ts'
import type { FullConfig } from './settings.ts'
import type { Candidate } from './submission.ts'

const MESSAGES_MAX = 20

/**
 * One message for each reason, or none. Only the newest version that it breaks is reported.
 *
 * @param earlier oldest first; deleted ones do not count
 */
export async function whyIncompatible(
  state: RegistryState,
  examiner: Examiner,
  config: FullConfig,
  candidate: Candidate,
  earlier: readonly Version[],
): Promise<string[]> {
  const { compatibilityLevel: level, compatibilityGroup: group } = config
  const messages = config.validateFields ? whyReserved(candidate, earlier.findLast(isLive)) : []
  if (level === 'NONE') return messages
  const groupOf = (metadata: Metadata | null) => group && propertyOf(metadata, group)
  const isPeer = (it: Version): boolean =>
    isLive(it) && groupOf(it.schema.metadata) === groupOf(candidate.metadata)
  const peers = level.endsWith('TRANSITIVE')
    ? earlier.filter(isPeer).toReversed()
    : [earlier.findLast(isPeer)].filter((it) => it !== undefined)
  const directions: Direction[] = level.startsWith('FULL')
    ? ['backward', 'forward']
    : [level.startsWith('BACKWARD') ? 'backward' : 'forward']
  const isLenient = config.compatibilityPolicy === 'LENIENT'
  for (const old of peers) {
    const breaks = `Breaks version ${old.version} (${level})`
    if (old.schema.type !== candidate.type) {
      const advice = 'Use a new subject, or the level NONE for this one change'
      const change = `the format changes from ${old.schema.type} to ${candidate.type}`
      return [...messages, `${breaks}: ${change}. ${advice}. [SCHEMA_TYPE_CHANGED]`]
    }
    const problems: Incompatibility[] = []
    for (const direction of directions) {
      problems.push(...(await examiner.compare(state, candidate, old, { direction, isLenient })))
    }
    if (problems.length > 0) return [...messages, ...describe(breaks, problems)]
  }
  return messages
}

function describe(breaks: string, problems: readonly Incompatibility[]): string[] {
  const all = new Set(
    problems.map(
      ({ kind, path, problem, advice }) =>
        `${breaks}${path && ` at ${path}`}: ${problem} ${advice} [${kind}]`,
    ),
  )
  const shown = [...all].slice(0, MESSAGES_MAX)
  return all.size > MESSAGES_MAX ? [...shown, `${breaks} in further places.`] : shown
}

function whyReserved({ metadata, fieldNames }: Candidate, latest: Version | undefined): string[] {
  const [reserved, fields] = [new Set(reservedFields(metadata)), new Set(fieldNames)]
  const freed = reservedFields(latest?.schema.metadata ?? null).filter((it) => !reserved.has(it))
  const used = [...reserved].filter((it) => fields.has(it))
  return [
    ...freed.map(
      (name) =>
        `Breaks version ${latest?.version} at ${name}: the metadata has the reserved field ${name} removed. Keep it in confluent:reserved. [RESERVED_FIELD_REMOVED]`,
    ),
    ...used.map(
      (name) =>
        `A field conflicts with the reserved field ${name}. Give it another name. [FIELD_CONFLICTS_WITH_RESERVED_FIELD]`,
    ),
  ].slice(0, MESSAGES_MAX)
}
