/** Apache Avro as the judge of the schema registry's Avro, and of our records. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'

import { expect, test } from 'vitest'

import { Prng } from '#foundation/base'
import type { Direction } from '#kafka/schemas'
import { avroFormat } from '#kafka/schemas/avro'
import { avroSample } from '../../../src/client/decoding/codecs/avro-samples.fixture.ts'
import { avroCodec } from '../../../src/client/decoding/codecs/avro.ts'
import { doubleText } from '../../../src/client/decoding/values.ts'
import { parseOrNull, randomPair } from '../../../src/kafka/schemas/avro/random-pairs.fixture.ts'
import type { SchemaPair } from '../../../src/kafka/schemas/avro/random-pairs.fixture.ts'
import { printJson, readJson } from '../../../src/kafka/schemas/json-text.ts'
import { copyJars, javaToolOk } from '../../harness/apache.ts'
import { byDepth, firstSeed, seeds } from '../../harness/depth.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { cachedFolder } from '../../harness/shared-folders.ts'

const PAIRS = 10_000

/** What AvroTwin.java writes. A pair with an invalid schema has no verdicts. */
interface Answer extends Partial<Record<Direction, boolean>> {
  readonly old: unknown
  readonly next: unknown
  /**
   * Its parser has looked into a record that it had not finished. That happens, depending on the
   * order of definitions, if a default holds a recursive record. The specification allows those.
   */
  readonly hasStumbled?: true
  /**
   * Its parser keeps a placeholder for each name that is used before its definition ends. It can
   * then refuse a default that fits, or a second definition that equals the first.
   */
  readonly hasPlaceholder?: true
}

test(
  'Apache Avro accepts, prints and compares random schemas as we do',
  { tags: 'long' },
  async ({ annotate }) => {
    const prng = new Prng(firstSeed)
    const pairs = Array.from({ length: PAIRS }, () => randomPair(prng))
    const theirs = await askApache<Answer>('AvroTwin.java', pairs)
    const differences = differencesIn(pairs, theirs)
    const unexplained = differences.filter((it) => !it.hasStumbled && !it.hasPlaceholder)
    expect(unexplained.slice(0, 3)).toEqual([])
    expect(differences.length).toBeLessThan(PAIRS / 100)

    // Clients get a schema as we print it, with each definition at its first use. Java must read that.
    const printed = differences.filter((it) => !it.hasStumbled).map(({ pair }) => asPrinted(pair))
    expect(printed.length).toBeLessThan(PAIRS / 1000)
    if (printed.length > 0) {
      expect(differencesIn(printed, await askApache<Answer>('AvroTwin.java', printed))).toEqual([])
    }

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
  },
)

test('Apache Avro reads the records that we write, and we read those that it writes', async ({
  annotate,
}) => {
  const samples = seeds(24, 240, 1200).map((seed) => {
    const sample = avroSample(seed)
    return { seed, ...sample, codec: avroCodec(sample.schema) }
  })
  const answers = await askApache<{ read: string; isAtEnd: boolean; bytes: string } | null>(
    'AvroRecords.java',
    samples.map(({ schema, shown, codec }) => ({
      texts: [...schema.references, schema].map((it) => it.text),
      bytes: Buffer.from(codec.encode(shown, false)).toString('base64'),
    })),
  )
  for (const [index, { seed, shown, plain, codec }] of samples.entries()) {
    const answer = answers[index]
    if (!answer) continue
    const { read, isAtEnd, bytes } = answer
    expect([inOneSpelling(read), isAtEnd], `seed ${seed}`).toEqual([inOneSpelling(plain), true])
    const decoded = codec.decode(Buffer.from(bytes, 'base64'), false)
    expect(inOneSpelling(decoded), `seed ${seed}`).toBe(inOneSpelling(shown))
  }
  const count = answers.filter(Boolean).length
  await annotate(
    `${count} records in both directions; it cannot use ${samples.length - count} schemas`,
  )
  expect(count).toBeGreaterThanOrEqual(byDepth(15, 200, 1000))
})

/** Java has its own order for the keys of a map, and its own digits for floats, the smallest above all. */
function inOneSpelling(json: string): string {
  return printJson(readJson(json.replaceAll('1.4E-45', '1e-45')), {
    sortsKeys: true,
    spellNumber: ({ text, isInteger, value }) => (isInteger ? text : doubleText(value)),
  })
}

/** Runs one of the Java programs beside this file, which answers each question. */
async function askApache<Reply>(program: string, questions: readonly object[]): Promise<Reply[]> {
  const jars = await cachedFolder('avro-1.12.2', (folder) =>
    copyJars('avro/pom.xml', ['--strict-checksums'], folder),
  )
  const folder = temporaryFolder('avro')
  const [input, output] = [join(folder, 'questions.json'), join(folder, 'answers.json')]
  writeFileSync(input, JSON.stringify(questions))
  await javaToolOk(join(import.meta.dirname, program), [input, output], { jars })
  return JSON.parse(readFileSync(output, 'utf8')) as Reply[]
}

function differencesIn(pairs: readonly SchemaPair[], answers: readonly Answer[]) {
  return pairs
    .map((pair, index) => {
      const { hasStumbled, hasPlaceholder, ...theirs } = answers[index] ?? {}
      return { pair, ours: ourAnswer(pair), theirs, hasStumbled, hasPlaceholder }
    })
    .filter((it) => !isDeepStrictEqual(it.ours, it.theirs))
}

/** An invalid schema keeps its text. */
function asPrinted({ dependencies, old, next }: SchemaPair): SchemaPair {
  const print = (text: string): string => {
    const schema = parseOrNull(text, dependencies)
    return schema ? avroFormat.print(schema, false) : text
  }
  return { dependencies, old: print(old), next: print(next) }
}

function ourAnswer(pair: SchemaPair): Answer {
  const [old, next] = [pair.old, pair.next].map((text) => parseOrNull(text, pair.dependencies))
  const textsOf = (schema: typeof old): unknown =>
    schema ? [avroFormat.print(schema, false), avroFormat.render(schema, 'resolved')] : null
  const texts = { old: textsOf(old), next: textsOf(next) }
  if (!old || !next) return texts
  // Apache Avro does not compare logical types.
  const passes = (direction: Direction): boolean =>
    avroFormat
      .compare(next, old, { direction, isLenient: false })
      .every(({ kind }) => kind === 'LOGICAL_TYPE_MISMATCH')
  return { ...texts, backward: passes('backward'), forward: passes('forward') }
}
