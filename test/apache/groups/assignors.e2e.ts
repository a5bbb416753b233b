/** Our assignors and our hash beside Apache Kafka's, on random cases. */
import { test } from 'vitest'

import { Prng } from '#foundation/base'
import { applyRecords, emptyImage } from '#kafka/metadata'
import { isSame } from '../../../src/broker/coordinators/groups/assignment/assignment.ts'
import type {
  Assignment,
  Assignor,
} from '../../../src/broker/coordinators/groups/assignment/assignment.ts'
import {
  RandomGroup,
  sum,
} from '../../../src/broker/coordinators/groups/assignment/cases.fixture.ts'
import { randomLog } from '../../../src/broker/coordinators/groups/assignment/clusters.fixture.ts'
import { groupHash } from '../../../src/broker/coordinators/groups/assignment/hash.ts'
import { assignRange } from '../../../src/broker/coordinators/groups/assignment/range.ts'
import { assignSimple } from '../../../src/broker/coordinators/groups/assignment/simple.ts'
import { assignUniform } from '../../../src/broker/coordinators/groups/assignment/uniform.ts'
import { expect, expectEqual } from '../../clients/records.ts'
import { testsApache } from '../../harness/broker.ts'
import { firstSeed, seeds } from '../../harness/depth.ts'
import { ApacheClasses } from './classes.ts'

const GROUP_SEEDS = seeds(100, 100, 1000)
const STEP_COUNT = 10
const HASH_SEEDS = seeds(100, 100, 500)

const classes = new ApacheClasses()

if (!testsApache) {
  const assignors = { uniform: assignUniform, range: assignRange, simple: assignSimple }
  for (const [name, assignor] of Object.entries(assignors)) {
    test(`${name} is as balanced and as sticky as Apache's class`, async ({ annotate }) => {
      await annotate(await compare(name, assignor))
    })
  }

  test("the hash over a group's topics is Apache's", async () => {
    const logs = HASH_SEEDS.map((seed) => randomLog(new Prng(seed)))
    const theirs = await classes.hashes(logs)
    logs.forEach((log, index) => {
      const image = applyRecords(emptyImage, log)
      const names = Array.from(image.topics, ({ name }) => name)
      const ours = String(groupHash([...names, 'no topic'], image))
      expectEqual(`seed ${HASH_SEEDS[index]}`, ours, theirs[index])
    })
  })
}

/** Both sides start each step from the same targets: ours in half of the groups, else Apache's. */
async function compare(name: string, assignor: Assignor): Promise<string> {
  const isShared = name === 'simple'
  const groups = GROUP_SEEDS.map((seed) => {
    const size = seed % 50 < 3 ? 40 : 10
    const shape = { membersMax: size, topicsMax: 5, partitionsMax: size }
    return new RandomGroup(new Prng(seed), { ...shape, isEqual: seed % 3 === 0, isShared })
  })
  const totals = { 'more balanced': 0, stickier: 0, equal: 0, "Apache's is not valid": 0 }
  for (let step = 0; step < STEP_COUNT; step++) {
    const answers = await classes.assign(name, groups)
    groups.forEach((group, index) => {
      const seed = firstSeed + index
      const title = `seed ${seed}, step ${step}`
      const [ours, theirs] = [group.assign(assignor), answers[index] ?? null]
      const we = verdictOf(group, ours, isShared)
      const they = theirs && verdictOf(group, theirs, isShared)
      expect(`${title}: valid`, we.isValid)
      // Apache's `simple` can leave a partition without members, or with one that has unsubscribed.
      expect(`${title}: Apache's result is valid`, isShared || they?.isValid === true)
      if (name === 'range') {
        expect(
          `${title}: the same`,
          theirs?.every((one, at) => isSame(one, ours[at] ?? one)) === true,
        )
      }
      if (they?.isValid === true) {
        const lead = they.imbalance - we.imbalance || we.kept - they.kept
        expect(`${title}: at least as good`, lead >= 0, { we, they })
        totals[they.imbalance > we.imbalance ? 'more balanced' : lead > 0 ? 'stickier' : 'equal'] +=
          1
      } else totals["Apache's is not valid"] += 1
      group.adopt(seed % 2 === 0 ? ours : (theirs ?? ours))
      group.change()
    })
  }
  const cases = groups.length * STEP_COUNT
  expect('most cases can be compared', totals["Apache's is not valid"] < cases / 2, totals)
  return `${cases} cases: ${Object.entries(totals)
    .map((entry) => entry.join(' '))
    .join(', ')}`
}

/** In a share group the members of each partition count first, and then the members' partitions. */
function verdictOf(group: RandomGroup, targets: readonly Assignment[], isShared: boolean) {
  const verdict = group.judge(targets)
  if (!isShared) return verdict
  const spreads = group.sharedSets(targets).map((partitions) => {
    const loads = (partitions[0]?.subscribers ?? []).map(
      (member) => partitions.filter(({ owners }) => owners.includes(member)).length,
    )
    return 1000 * spreadOf(partitions.map(({ owners }) => owners.length)) + spreadOf(loads)
  })
  return { ...verdict, imbalance: sum(spreads) }
}

function spreadOf(values: readonly number[]): number {
  return Math.max(...values) - Math.min(...values)
}
