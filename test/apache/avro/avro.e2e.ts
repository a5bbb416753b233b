/** Apache Avro as the judge of the schema registry's Avro. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'

import { expect, test } from 'vitest'

import { Prng } from '../../../src/base/index.ts'
import { avroFormat } from '../../../src/formats/avro/index.ts'
import { parseOrNull, randomPair } from '../../../src/formats/avro/random-pairs.fixture.ts'
import type { SchemaPair } from '../../../src/formats/avro/random-pairs.fixture.ts'
import type { Direction } from '../../../src/formats/index.ts'
import { copyJars, javaToolOk } from '../../harness/apache.ts'
import { byDepth, firstSeed } from '../../harness/depth.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { cachedFolder } from '../../harness/shared-folders.ts'

const PAIRS = byDepth(500, 500, 10_000)

/** What AvroTwin.java writes. A pair with an invalid schema has no verdicts. */
interface Answer extends Partial<Record<Direction, boolean>> {
  readonly old: unknown
  readonly next: unknown
  /**
   * Its parser has looked into a record that it had not finished. That happens, depending on the
   * order of definitions, if a default holds a recursive record. The specification allows those.
   */
  readonly hasStumbled?: true
}

test('Apache Avro accepts, prints and compares random schemas as we do', async ({ annotate }) => {
  const prng = new Prng(firstSeed)
  const pairs = Array.from({ length: PAIRS }, () => randomPair(prng))
  const theirs = await answersOfApache(pairs)
  const differences = pairs
    .map((pair, index) => {
      const { hasStumbled, ...answer } = theirs[index] ?? {}
      return { pair, ours: ourAnswer(pair), theirs: answer, hasStumbled }
    })
    .filter((it) => !isDeepStrictEqual(it.ours, it.theirs))
  expect(differences.filter((it) => !it.hasStumbled).slice(0, 3)).toEqual([])
  expect(differences.length).toBeLessThan(PAIRS / 100)

  const count = (backward?: boolean, forward?: boolean): number =>
    theirs.filter((it) => it.backward === backward && it.forward === forward).length
  const counts = {
    'compatible both ways': count(true, true),
    'only backward': count(true, false),
    'only forward': count(false, true),
    'incompatible both ways': count(false, false),
    invalid: count(),
  }
  await annotate(
    `${PAIRS} pairs: ${JSON.stringify(counts)}; its parser alone stumbled in ${differences.length}`,
  )
  expect(Math.min(...Object.values(counts))).toBeGreaterThan(PAIRS / 50)
})

async function answersOfApache(pairs: readonly SchemaPair[]): Promise<Answer[]> {
  const jars = await cachedFolder('avro-1.12.1', (folder) =>
    copyJars('avro/pom.xml', ['--strict-checksums'], folder),
  )
  const folder = temporaryFolder('avro')
  const [input, output] = [join(folder, 'pairs.json'), join(folder, 'answers.json')]
  writeFileSync(input, JSON.stringify(pairs))
  await javaToolOk(join(import.meta.dirname, 'AvroTwin.java'), [input, output], { jars })
  return JSON.parse(readFileSync(output, 'utf8')) as Answer[]
}

function ourAnswer(pair: SchemaPair): Answer {
  const [old, next] = [pair.old, pair.next].map((text) => parseOrNull(text, pair.dependencies))
  const textsOf = (schema: typeof old): unknown =>
    schema ? [avroFormat.print(schema, false), avroFormat.render(schema, 'resolved')] : null
  const texts = { old: textsOf(old), next: textsOf(next) }
  if (!old || !next) return texts
  const passes = (direction: Direction): boolean =>
    avroFormat.compare(next, old, { direction, isLenient: false }).length === 0
  return { ...texts, backward: passes('backward'), forward: passes('forward') }
}
