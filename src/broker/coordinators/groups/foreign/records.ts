/**
 * The record keys of consumer, share and streams groups. The removal of leftover records
 * (`leftovers.ts`) needs only the keys, not the values.
 *
 * Key: int16 type, the group id, and for some types a second string. The types are those of Apache
 * Kafka 4.4 (the schemas in kafka-group-coordinator).
 */
import { field, message, Reader, string } from '#kafka/codec'
import { encodePrefixed } from '#kafka/coordinator-records'
import type { DraftRecord } from '#kafka/coordinator-records'

/** As ListGroups names them. */
export type Protocol = 'consumer' | 'share' | 'streams'

/** What a record is about. The key of a member's or a regex's record names which one. */
type Scope = 'group' | 'member' | 'regex'

type RecordType = readonly [type: number, scope: Scope]

/**
 * Each protocol's record types, in the order of their tombstones (`createGroupTombstoneRecords` of
 * ConsumerGroup, ShareGroup and StreamsGroup). Apache Kafka cannot load a log that deletes a member
 * before its assignments, or a group before its members.
 */
const RECORD_TYPES: ReadonlyMap<Protocol, readonly RecordType[]> = new Map([
  [
    'consumer',
    [
      [8, 'member'], // current assignment
      [7, 'member'], // target assignment
      [6, 'group'], // epoch of the target assignment
      [5, 'member'], // subscription
      [16, 'regex'], // the topics that it matches
      [4, 'group'], // subscribed topics, until Kafka 4.0
      [3, 'group'], // group epoch
    ],
  ],
  [
    'share',
    [
      [14, 'member'], // current assignment
      [13, 'member'], // target assignment
      [12, 'group'], // epoch of the target assignment
      [10, 'member'], // subscription
      [15, 'group'], // partitions that have state in __share_group_state
      [11, 'group'], // group epoch
    ],
  ],
  [
    'streams',
    [
      [22, 'member'], // current tasks
      [21, 'member'], // target tasks
      [20, 'group'], // epoch of the target assignment
      [19, 'member'], // metadata
      [17, 'group'], // group epoch
      [23, 'group'], // topology
    ],
  ],
])

const BY_TYPE: ReadonlyMap<number, Pick<ForeignKey, 'protocol' | 'scope'>> = new Map(
  [...RECORD_TYPES].flatMap(([protocol, types]) =>
    types.map(([type, scope]) => [type, { protocol, scope }] as const),
  ),
)

/** Version 0 is the layout of a key about the whole group. */
const Key = message(
  { name: 'ForeignGroupKey', key: -1, versions: [0, 1] },
  { group: string, subject: field(string, { since: 1, default: '' }) },
)

export interface ForeignKey {
  readonly group: string
  readonly protocol: Protocol
  readonly type: number
  readonly scope: Scope
  /** The member id or the regex; empty for the scope `group`. */
  readonly subject: string
}

/** Returns null for any other type of key. Throws WireError. */
export function readForeignKey(key: Buffer): ForeignKey | null {
  const reader = new Reader(key)
  const type = reader.int16()
  const known = BY_TYPE.get(type)
  if (known === undefined) return null
  return { type, ...known, ...Key.decode(reader, layoutOf(known.scope)) }
}

/**
 * The tombstones for everything that `keys` mention, all of one group and one protocol. Includes
 * keys that have no record: Apache Kafka's replay gives them default values, and insists on their
 * tombstones.
 *
 * @param sparesGroup delete only members and regexes
 */
export function tombstonesOf(
  group: string,
  protocol: Protocol,
  keys: readonly ForeignKey[],
  sparesGroup = false,
): DraftRecord[] {
  return (RECORD_TYPES.get(protocol) ?? []).flatMap(([type, scope]) => {
    const subjects = new Set(keys.filter((key) => key.scope === scope).map((key) => key.subject))
    if (scope === 'group' && sparesGroup) return []
    return (scope === 'group' ? [''] : [...subjects]).map((subject) => ({
      key: encodePrefixed(type, Key, layoutOf(scope), { group, subject }),
      value: null,
    }))
  })
}

function layoutOf(scope: Scope): number {
  return scope === 'group' ? 0 : 1
}
