/** Asks our authorizer and the StandardAuthorizer in Apache's jar the same random questions. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { Prng } from '#foundation/base'
import {
  ANY,
  authorize,
  candidateAcls,
  matchesFilter,
  mayWriteSomeTopic,
} from '#kafka/security/acls'
import type { Acl, Policy } from '#kafka/security/acls'
import { randomAcls, randomQuestion } from '../../../src/kafka/security/acls/random-acls.fixture.ts'
import { expectEqual } from '../../clients/records.ts'
import { javaToolOk } from '../../harness/apache.ts'
import { byDepth, firstSeed } from '../../harness/depth.ts'
import { temporaryFolder } from '../../harness/processes.ts'

const IMAGES = byDepth(200, 200, 2_000)
const QUESTIONS_PER_IMAGE = 50
const FILTERS_PER_IMAGE = 10

/** A line for AuthorizerTwin.java, with our answer if it is a question. */
type Step = readonly [line: string, answer?: string]

/** Returns a note on the answers. */
export async function compareAuthorizers(): Promise<string> {
  const prng = new Prng(firstSeed)
  const steps = Array.from({ length: IMAGES }, () => [...stepsOfImage(prng)]).flat()
  const folder = temporaryFolder('twin')
  const [script, output] = [join(folder, 'script'), join(folder, 'answers')]
  writeFileSync(script, steps.map(([line]) => line).join('\n'))
  await javaToolOk(join(import.meta.dirname, 'AuthorizerTwin.java'), [script, output])
  const theirs = readFileSync(output, 'utf8').trim().split('\n')
  const count = (start: RegExp): number => theirs.filter((line) => start.test(line)).length
  const differences = steps
    .filter(([, ours]) => ours !== undefined)
    .flatMap(([line, ours], i) =>
      ours === theirs[i] ? [] : `${i}: ${line}: ${ours}, Apache ${theirs[i]}`,
    )
  expectEqual('differences', differences.slice(0, 20), [])
  return `${count(/^ALLOWED/)} allowed, ${count(/^DENIED/)} denied, ${count(/^\d/)} filters`
}

function* stepsOfImage(prng: Prng): Generator<Step> {
  const { list, acls } = randomAcls(prng)
  const policy = {
    acls,
    superUsers: new Set(['User:root']),
    allowsWithoutAcl: prng.pick([true, false]),
  }
  yield [`new ${policy.allowsWithoutAcl}`]
  // Apache's class refuses an ACL that it has already.
  for (const line of new Set(list.map(lineOf))) yield [line]
  for (let i = 0; i < QUESTIONS_PER_IMAGE; i++) {
    const { caller, operation, type, name } = randomQuestion(prng)
    const answers = [
      authorize(policy, caller, operation, type, name).isAllowed,
      mayWriteSomeTopic(policy, caller),
    ]
    yield [
      `ask ${caller.principal} ${caller.clientHost} ${operation} ${type} ${name}`,
      answers.map((isAllowed) => (isAllowed ? 'ALLOWED' : 'DENIED')).join(' '),
    ]
  }
  for (const acl of list.slice(0, FILTERS_PER_IMAGE)) yield filterLike(acl, policy, prng)
}

function lineOf(acl: Acl): string {
  const { resourceType, resourceName, patternType, principal, host, operation } = acl
  return `acl ${resourceType} ${resourceName} ${patternType} ${principal} ${host} ${operation} ${acl.permissionType}`
}

function filterLike(acl: Acl, { acls }: Policy, prng: Prng): Step {
  const filter = {
    resourceTypeFilter: prng.pick([ANY, acl.resourceType]),
    resourceNameFilter: prng.pick([null, acl.resourceName, 'abab']),
    patternTypeFilter: prng.pick([1, 2, 3, 4]),
    principalFilter: prng.pick([null, acl.principal]),
    hostFilter: prng.pick([null, acl.host]),
    operation: prng.pick([ANY, acl.operation]),
    permissionType: prng.pick([ANY, acl.permissionType]),
  }
  const found = candidateAcls(acls, filter).filter((one) => matchesFilter(one, filter))
  return [`filter ${Object.values(filter).join(' ')}`, String(new Set(found.map(lineOf)).size)]
}
