import { expect, test } from 'vitest'
import type { Acl, ResourceType } from '#kafka/security/acls'
import { aclsOf } from './rules.ts'
import { aclWarnings } from './warnings.ts'
import type { KnownPolicy } from './warnings.ts'

/** Such as `ALLOW ann READ TOPIC orders`. A name that ends in a dot is a prefix. */
function acls(...lines: string[]): Acl[] {
  return lines.flatMap((line) => {
    const [permission, principal = '', operation = '', type, name = 'kafka-cluster'] =
      line.split(' ')
    return aclsOf({
      grantees: [{ permission: permission as 'ALLOW', principal, host: '*' }],
      resources: [{ type: type as ResourceType, name, isPrefixed: name.endsWith('.') }],
      roles: [],
      operations: [operation],
    })
  })
}

function warn(before: string[], change: string, policy: Partial<KnownPolicy> = {}): string {
  const known = {
    acls: acls(...before),
    superUsers: new Set([]),
    allowsWithoutAcl: false,
    ...policy,
  }
  const changed = { [change.startsWith('+') ? 'added' : 'removed']: acls(change.slice(1)) }
  return aclWarnings(known, changed, { principal: 'User:ann', clientHost: '10.0.0.1' }).join('\n')
}

const ALTER = 'ALLOW ann ALTER CLUSTER'
const OPEN = { allowsWithoutAcl: true }

test('a change that takes the cluster from its author is a lock-out', () => {
  expect(warn([ALTER], `-${ALTER}`)).toMatch(/^You lock yourself out: without ALTER and DESCRIBE/)
  expect(warn([ALTER], '+DENY * ALTER CLUSTER')).toMatch(/without ALTER on the cluster/)
  expect(warn([], '+ALLOW bob ALTER CLUSTER', OPEN)).toMatch(/^You lock yourself out/)
  expect(warn([ALTER], `-${ALTER}`, { superUsers: null })).toMatch(/unless you are a super user/)
})

test('an author who keeps the cluster is not warned', () => {
  expect(warn([ALTER, 'ALLOW * ALL CLUSTER'], `-${ALTER}`)).toBe('')
  expect(warn([ALTER], `-${ALTER}`, { superUsers: new Set(['User:ann']) })).toBe('')
  expect(warn([], '+ALLOW bob READ TOPIC a', { superUsers: null, allowsWithoutAcl: null })).toBe('')
})

test.each([
  [[], '+ALLOW bob READ TOPIC a.b', "first ACL on topic 'a.b'"],
  [['ALLOW eve READ GROUP a.b'], '+ALLOW bob READ TOPIC a.b', 'first ACL'],
  [['ALLOW eve READ TOPIC a.b.'], '+ALLOW bob READ TOPIC a.', "starts with 'a.'"],
  [['ALLOW eve READ TOPIC a.'], '+ALLOW bob READ TOPIC *', 'first ACL on every topic'],
  [['ALLOW eve READ TOPIC a.'], '+ALLOW bob READ TOPIC a.b', null],
  [['ALLOW eve READ TOPIC *'], '+ALLOW bob READ TOPIC a.', null],
  [[], '+ALLOW * ALL TOPIC a', null],
  [['DENY eve READ TOPIC a'], '-DENY eve READ TOPIC a', "last ACL on topic 'a'"],
  [['DENY eve READ TOPIC a', 'ALLOW bob READ TOPIC a'], '-DENY eve READ TOPIC a', null],
])('where everybody may use what has no ACL: %j, %s', (before, change, wanted) => {
  expect(warn(before, change, OPEN)).toMatch(wanted ?? /^$/)
  expect(warn(before, change)).toBe('')
})
