import { expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { filterProblem, matchesFilter, matchTypes } from '#kafka/security/quotas'
import { alterClientQuotas } from '../../src/broker/controller/cluster/client-quotas.ts'
import { clusterOf } from '../../src/broker/controller/images.fixture.ts'
import { entityOf, entryOf, ledgerOf } from './entries.fixture.ts'
import type { Names } from './entries.fixture.ts'

const BYTES = 'producer_byte_rate'
const CONNECTIONS = 'connection_creation_rate'
const PRECEDENCE: Names[] = [
  { user: 'alice', 'client-id': 'app' },
  { user: 'alice', 'client-id': null },
  { user: 'alice' },
  { user: null, 'client-id': 'app' },
  { user: null, 'client-id': null },
  { user: null },
  { 'client-id': 'app' },
  { 'client-id': null },
]

test.each([...PRECEDENCE.entries()])(
  'rank %i, %o, wins if no earlier entity has the key',
  (rank, names) => {
    const ledger = ledgerOf(
      PRECEDENCE.map((it, index) =>
        entryOf(it, index < rank ? 'consumer_byte_rate' : BYTES, index + 1),
      ),
    )
    const account = ledger.bucketForClient(BYTES, 'User:alice', 'app', 0)
    expect(account?.perSecond).toBe(rank + 1)
    expect(ledger.bucketForClient(BYTES, 'User:alice', 'other', 0) === account).toBe(
      !('client-id' in names),
    )
    expect(ledger.bucketForClient(BYTES, 'User:bob', 'app', 0) === account).toBe(!('user' in names))
  },
)

test('an address is found in any spelling, and others get the default', () => {
  const ledger = ledgerOf([
    entryOf({ ip: '0:0:0:0:0:0:0:1' }, CONNECTIONS, 5),
    entryOf({ ip: null }, CONNECTIONS, 7),
  ])
  expect(['::1', '::2'].map((ip) => ledger.bucketForIp(ip, 0)?.perSecond)).toEqual([5, 7])
})

test('an idle client saves up ten seconds of its quota at most', () => {
  const ledger = ledgerOf([entryOf({ user: null }, BYTES, 100)])
  const tokens = [0, 2_000, 3_600_000].map(
    (nowMs) => ledger.bucketForClient(BYTES, 'User:a', '', nowMs)?.tokens,
  )
  expect(tokens).toEqual([100, 300, 1_000])
})

test('many or long client ids take bounded memory, and an active client keeps its debt', () => {
  const ledger = ledgerOf([entryOf({ 'client-id': null }, BYTES, 1)])
  const accountOf = (clientId: string) => ledger.bucketForClient(BYTES, 'User:a', clientId, 0)
  accountOf('active')?.recordUsage(6)
  for (let index = 0; index <= 12_000; index++) {
    accountOf(`id-${index}`)
    if (index % 4_000 === 0) expect(accountOf('active')?.requiredDelayMs).toBe(5_000)
  }
  expect(accountOf('x'.repeat(32_000))?.owner.clientId).toMatch(/^sha256:\w{64}$/)
  expect(ledger.buckets().length).toBe(10_000)
})

test.each<[Names, string, number, string]>([
  [{}, BYTES, 1, 'entity is empty'],
  [{ user: '' }, BYTES, 1, 'user is empty'],
  [{ group: 'g' }, BYTES, 1, 'Unknown entity type'],
  [{ user: 'a', ip: null }, BYTES, 1, 'Cannot combine'],
  [{ user: 'a' }, CONNECTIONS, 1, 'for this entity'],
  [{ ip: null }, BYTES, 1, 'for this entity'],
  [{ ip: 'localhost' }, CONNECTIONS, 1, 'wanted an IP address'],
  [{ ip: null }, CONNECTIONS, 2 ** 31, 'whole number'],
  [{ user: 'a' }, BYTES, 1.5, 'whole number'],
  [{ user: 'a' }, BYTES, 0, 'above 0'],
  [{ user: 'a' }, 'request_percentage', NaN, 'above 0'],
])('%o cannot have %s=%d, and other entities are still changed', (names, key, value, words) => {
  const entries = [entryOf(names, key, value), entryOf({ user: 'good' }, BYTES, 9)]
  const { records, response } = alterClientQuotas(clusterOf(1), { entries, validateOnly: false })
  expect(response.entries.map(({ errorCode }) => errorCode)).toEqual([
    errorCodes.INVALID_REQUEST,
    0,
  ])
  expect(response.entries[0]?.errorMessage).toContain(words)
  expect(records).toMatchObject([{ value: { value: 9 } }])
})

test('a request with too many changes is refused as a whole', () => {
  const entries = Array.from({ length: 10_001 }, (_, index) =>
    entryOf({ user: `u${index}` }, BYTES, 1),
  )
  const { records, response } = alterClientQuotas(clusterOf(1), { entries, validateOnly: false })
  expect([records.length, response.entries[0]?.errorCode]).toEqual([0, errorCodes.POLICY_VIOLATION])
})

test.each([
  ['EXACT', 'alice', false, [0, 1, 2]],
  ['EXACT', 'alice', true, [2]],
  ['DEFAULT', null, false, [3, 4, 5]],
  ['ANY', null, true, [2, 5]],
] as const)(
  'the user filter %s %s (strict: %s) finds the ranks %j',
  (type, match, strict, ranks) => {
    const filter = {
      components: [{ entityType: 'user', matchType: matchTypes[type], match }],
      strict,
    }
    expect(filterProblem(filter)).toBeNull()
    expect(
      PRECEDENCE.flatMap((names, rank) => (matchesFilter(filter, entityOf(names)) ? [rank] : [])),
    ).toEqual(ranks)
  },
)

test.each([
  [['ip', 'user'], matchTypes.ANY, 'INVALID_REQUEST'],
  [['user', 'user'], matchTypes.ANY, 'INVALID_REQUEST'],
  [['user'], matchTypes.EXACT, 'INVALID_REQUEST'],
  [['user'], 3, 'INVALID_REQUEST'],
  [['group'], matchTypes.ANY, 'UNSUPPORTED_VERSION'],
] as const)('a filter for %j with match type %i and no name gets %s', (types, matchType, error) => {
  const components = types.map((entityType) => ({ entityType, matchType, match: null }))
  expect(filterProblem({ components, strict: false })?.code).toBe(errorCodes[error])
})
