import { expect, test } from 'vitest'
import { present, Prng } from '#foundation/base'
import { LogLevels, MetricRegistry } from '#foundation/io'
import { applyRecords, emptyImage, metadataRecord } from '#kafka/metadata'
import { byDepth, firstSeed } from '../../../../test/harness/depth.ts'
import { addressBytes, canonicalAddress } from '../ip-address.ts'
import { operations, permissionTypes, resourceTypes } from './acl.ts'
import type { Acl } from './acl.ts'
import { authorize } from './authorize.ts'
import { Audit, Authorizer } from './authorizer.ts'
import { whyAclNeverMatches } from './never-matches.ts'
import { randomAcls, randomQuestion } from './random-acls.fixture.ts'

const ALICE_READS: Acl = {
  resourceType: resourceTypes.TOPIC,
  resourceName: 'orders',
  patternType: 3,
  principal: 'User:alice',
  host: '*',
  operation: operations.READ,
  permissionType: permissionTypes.ALLOW,
}
const DENY = { permissionType: permissionTypes.DENY }
const PREFIXED = { patternType: 4 }
const WRITE = { operation: operations.WRITE }

function setUp({ allowsWithoutAcl = false, isLoaded = true } = {}) {
  const state = {
    image: emptyImage,
    nowMs: 0,
    lines: [] as string[],
    suppressed: [] as unknown[],
    timers: [] as Array<() => void>,
    metrics: new MetricRegistry(),
  }
  const audit = new Audit(
    {
      monotonicMs: () => state.nowMs,
      wallMs: () => state.nowMs,
      soon() {},
      after(_delayMs, callback) {
        state.timers.push(callback)
        return { cancel() {} }
      },
    },
    {
      levels: new LogLevels('info'),
      metrics: state.metrics,
      log(_level, _event, line, fields = {}) {
        state.lines.push(line)
        if ('suppressed' in fields) state.suppressed.push(fields['suppressed'])
      },
    },
  )
  const settings = {
    superUsers: new Set(['User:root']),
    allowsWithoutAcl,
    earlyListeners: ['EARLY'],
  }
  const authorizer = new Authorizer(settings, () => state.image.acls, audit)
  if (isLoaded) authorizer.finishLoading()
  let count = 0
  const add = (...changes: Array<Partial<Acl>>): void => {
    const records = changes.map((it) =>
      metadataRecord('accessControlEntry', { ...ALICE_READS, ...it, id: String(count++) }),
    )
    state.image = applyRecords(state.image, records)
  }
  const as = (user: string, clientHost = '10.0.0.1') =>
    authorizer.accessOf({ principal: `User:${user}`, clientHost }, 'Fetch')
  return { state, authorizer, add, as }
}

function naively(
  list: readonly Acl[],
  { caller, operation, type, name }: ReturnType<typeof randomQuestion>,
): boolean {
  const literals = name.startsWith('*') ? [name] : [name, '*']
  const ofResource = list.filter(
    ({ resourceType, patternType, resourceName }) =>
      resourceType === resourceTypes[type] &&
      (patternType === 4 ? name.startsWith(resourceName) : literals.includes(resourceName)),
  )
  const has = (permission: number, ...wanted: Array<keyof typeof operations>): boolean =>
    ofResource.some(
      (acl) =>
        [caller.principal, 'User:*'].includes(acl.principal) &&
        [caller.clientHost, '*'].includes(acl.host) &&
        acl.permissionType === permission &&
        wanted.some((it) => operations[it] === acl.operation),
    )
  if (ofResource.length === 0) return true
  if (has(2, 'ALL', operation)) return false
  if (operation === 'DESCRIBE' && has(3, 'READ', 'WRITE', 'DELETE', 'ALTER')) return true
  return has(3, 'ALL', operation) || (operation === 'DESCRIBE_CONFIGS' && has(3, 'ALTER_CONFIGS'))
}

test('the indexes find the same ACLs as a loop over all of them', () => {
  const prng = new Prng(firstSeed)
  for (let round = 0; round < byDepth(20, 100, 300); round++) {
    const { list, acls } = randomAcls(prng)
    const policy = { acls, superUsers: new Set<string>(), allowsWithoutAcl: true }
    const wrong = Array.from({ length: 50 }, () => randomQuestion(prng)).filter(
      (it) =>
        authorize(policy, it.caller, it.operation, it.type, it.name).isAllowed !==
        naively(list, it),
    )
    expect(wrong).toEqual([])
  }
})

test('no image shows an ALLOW without the DENY that came before it', () => {
  const { state, add, as } = setUp()
  add({ resourceName: 'o', ...PREFIXED, ...WRITE })
  const readable = () =>
    ['orders', 'offers'].filter((it) => as('alice').isAuthorizedUnaudited('READ', 'TOPIC', it))
  const images = [state.image]
  const answers = [readable()]
  for (const acl of [DENY, { resourceName: 'o', ...PREFIXED }]) {
    add(acl)
    images.push(state.image)
    answers.push(readable())
  }
  expect(answers).toEqual([[], [], ['offers']])
  // A later record must not show in an older image, which a request may still hold.
  const later = images.map((image) => {
    state.image = image
    return readable()
  })
  expect(later).toEqual(answers)
  state.image = present(images[0], 'No image')
  add(DENY, { resourceName: 'o', ...PREFIXED })
  expect(readable()).toEqual(['offers'])
})

test("a topic's first ACL locks out those who relied on allow.everyone", () => {
  const { add, as } = setUp({ allowsWithoutAcl: true })
  expect(as('bob').isAuthorized('WRITE', 'TOPIC', 'orders')).toBe(true)
  add({})
  expect(as('bob').isAuthorized('WRITE', 'TOPIC', 'orders')).toBe(false)
  expect(as('bob').isAuthorized('WRITE', 'TOPIC', 'other')).toBe(true)
})

test('until the ACLs are loaded only super users are allowed, and only early listeners serve', async () => {
  const { authorizer, as } = setUp({ allowsWithoutAcl: true, isLoaded: false })
  const answers = () => ['root', 'bob'].map((user) => as(user).check('ALTER', 'CLUSTER'))
  expect([...answers(), as('bob').mayWriteSomeTopic()]).toEqual([0, -1, false])
  expect(authorizer.pendingAclLoadFor('EARLY')).toBeNull()
  const pending = authorizer.pendingAclLoadFor('LATE')
  authorizer.finishLoading()
  await expect(pending).resolves.toBeUndefined()
  expect(answers()).toEqual([0, 0])
})

test('a user may write some topic until a DENY covers the whole ALLOW', () => {
  const { add, as } = setUp()
  add({ ...WRITE, ...PREFIXED }, { ...WRITE, ...DENY })
  expect(as('alice').mayWriteSomeTopic()).toBe(true)
  add({ ...WRITE, ...DENY, ...PREFIXED, resourceName: 'or' })
  expect(as('alice').mayWriteSomeTopic()).toBe(false)
})

test('a range allows and denies the addresses in it', () => {
  const { add, as } = setUp()
  add({ ...WRITE, host: '10.0.0.0/8' }, { ...WRITE, host: '2001:db8::/32' })
  add({ ...WRITE, ...DENY, host: '10.1.0.0/16' }, { ...WRITE, ...DENY, host: '2001:db8:1::/48' })
  const hosts = ['10.0.0.1', '10.1.0.1', '11.0.0.1', '2001:db8::1', '2001:db8:1::1', '::1', '']
  const allowed = ['10.0.0.1', '2001:db8::1']
  expect(
    hosts.filter((host) => as('alice', host).isAuthorizedUnaudited('WRITE', 'TOPIC', 'orders')),
  ).toEqual(allowed)
  expect(hosts.filter((host) => as('alice', host).mayWriteSomeTopic())).toEqual(allowed)
  expect(whyAclNeverMatches({ ...ALICE_READS, host: '10.0.0.0/8' })).toBeNull()
})

test('an IPv6 address matches in any spelling', () => {
  const { add, as } = setUp()
  add({ host: '2001:DB8:0:0:0:0:0:1' })
  expect(as('alice', '2001:db8::1').isAuthorizedUnaudited('READ', 'TOPIC', 'orders')).toBe(true)
  expect(as('alice', '2001:db8::2').isAuthorizedUnaudited('READ', 'TOPIC', 'orders')).toBe(false)
  expect(['::', 'fe80::%eth0'].map(canonicalAddress)).toEqual([
    '0:0:0:0:0:0:0:0',
    'fe80:0:0:0:0:0:0:0',
  ])
  for (const text of ['', '1.2.3', '1.2.3.4.', '1.2.3.256', '01.2.3.4', '1::2::3'])
    expect(addressBytes(text)).toBeNull()
})

test("the audit log limits each user's denials per minute, and the metric counts all", () => {
  const { state, add, as } = setUp()
  add(DENY)
  for (let i = 0; i < 150; i++) as('bob').check('READ', 'GROUP', 'a\nb')
  as('alice').check('READ', 'TOPIC', 'orders')
  as('alice').isAuthorizedUnaudited('READ', 'TOPIC', 'orders')
  as('root').check('READ', 'TOPIC', 'orders')
  state.nowMs = 60_000
  as('bob').check('READ', 'GROUP', 'a\nb')
  expect(state.lines.slice(100)).toEqual([
    'Further denials for "User:bob" in this minute are counted, but not logged',
    '"User:alice" from 10.0.0.1 is denied READ on TOPIC "orders" for Fetch: the ACL "DENY User:alice from * to READ TOPIC orders (LITERAL)" applies',
    '"User:bob" from 10.0.0.1 is denied READ on GROUP "a\\nb" for Fetch: the resource has no ACL',
  ])
  for (const timer of state.timers.splice(0)) timer()
  expect(state.suppressed).toEqual([49])
  expect([...state.metrics.all()].flatMap((metric) => [...metric.collect()])).toEqual([
    { labels: { result: 'allowed' }, value: 1 },
    { labels: { result: 'denied' }, value: 152 },
  ])
})

test.each([
  [{ resourceName: 'orders*' }, /use a PREFIXED pattern/],
  [{ resourceName: '*', ...PREFIXED }, /can start with/],
  [{ host: '::ffff:10.0.0.1' }, /written as IPv4/],
  [{ operation: operations.CLUSTER_ACTION }, /no request needs CLUSTER_ACTION on a TOPIC/],
  [{ resourceName: '*', host: '::1', principal: 'User:*' }, /^it can$/],
])('whether an ACL with %o can match', (changes, reason) => {
  expect(whyAclNeverMatches({ ...ALICE_READS, ...changes }) ?? 'it can').toMatch(reason)
})
