/**
 * Caches the identity of each stored schema: a hash that equivalent schemas share, and whose
 * computation requires parsing. With the cache, a registration finds an equal schema without
 * examining each version of its subject.
 */
import type { Version } from '../store/records.ts'
import type { Schema } from '../store/schema.ts'
import { addTo } from '../store/state.ts'
import type { RegistryState } from '../store/state.ts'
import type { Facts } from './inspector.ts'

/** Null for a stored schema that cannot be read. What a version refers to never changes. */
export const identities = new WeakMap<Schema, string | null>()

/** Of the first `count` versions of a subject. */
interface Index {
  /** The state's, when the index was begun. */
  readonly rewriteCount: number
  count: number
  /** Each version is there under its text, and under its identity. */
  readonly identified: Map<string, Version[]>
  unidentified: Version[]
}

/** By the state's list of a subject's versions. */
const indexes = new WeakMap<readonly Version[], Index>()

/** The versions with this text or identity, and those whose identity is unknown. Oldest first. */
export function possibleEquals(
  state: RegistryState,
  subject: string,
  { text, identity }: Pick<Facts, 'text' | 'identity'>,
): Version[] {
  const { identified, unidentified } = indexOf(state, subject)
  const alike = new Set([text, identity].flatMap((key) => identified.get(key) ?? []))
  return [...alike, ...unidentified].sort((a, b) => a.version - b.version)
}

function indexOf(state: RegistryState, subject: string): Index {
  const { rewriteCount } = state
  const versions = state.versionsOf(subject)
  let index = indexes.get(versions)
  if (index?.rewriteCount !== rewriteCount) {
    index = { rewriteCount, count: 0, identified: new Map(), unidentified: [] }
    indexes.set(versions, index)
  }
  const open = [...index.unidentified, ...versions.slice(index.count)]
  index.count = versions.length
  index.unidentified = open.filter(({ schema }) => !identities.has(schema))
  for (const version of open) {
    const identity = identities.get(version.schema)
    if (identity === undefined) continue
    addTo(index.identified, version.schema.text, version)
    if (identity !== null) addTo(index.identified, identity, version)
  }
  return index
}
