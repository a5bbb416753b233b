/** For each random schema that the registry accepts, a random record goes through `produce` and `consume` unchanged. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Schema } from '#client/decoding'
import { avroSample } from '../../src/client/decoding/codecs/avro-samples.fixture.ts'
import { protobufSample } from '../../src/client/decoding/codecs/protobuf-samples.fixture.ts'
import { jsonSample } from '../../src/client/decoding/codecs/samples.fixture.ts'
import { startBuiltIn } from '../cli/registry.fixture.ts'
import type { Served } from '../cli/registry.fixture.ts'
import { callHere } from '../harness/cli.ts'
import { byDepth, seeds } from '../harness/depth.ts'

const SEEDS = seeds(2, 10, 1000)
let own: Served

beforeAll(async () => {
  own = await startBuiltIn()
})
afterAll(() => own.close())

/** Each reference gets a subject of its own, and refers to those before it. Resolves with the schema's id. */
async function register(subject: string, { type, text, references }: Schema): Promise<number> {
  const named: object[] = []
  const send = async (to: string, schema: string): Promise<number> => {
    const body = { schemaType: type, schema, references: named }
    const answer = await own.ask(`/subjects/${to}/versions`, 'POST', body)
    expect(answer, to).toMatchObject({ id: expect.any(Number), version: 1 })
    return (answer as { id: number }).id
  }
  for (const { name, text } of references) {
    // All Protobuf files import the same one.
    const to = type === 'PROTOBUF' ? name : `${subject}-${name}`
    await send(to, text)
    named.push({ name, subject: to, version: 1 })
  }
  return send(subject, text)
}

test.for([
  ['avro', avroSample],
  ['protobuf', protobufSample],
  ['json', jsonSample],
] as const)(
  'records of random %s schemas go through produce and consume unchanged',
  { timeout: byDepth(60_000, 120_000, 900_000) },
  async ([topic, sampleOf]) => {
    const samples = SEEDS.map((seed) => ({ seed, ...sampleOf(seed) }))
    const cluster = ['--bootstrap', own.bootstrap, '--schema-registry', own.url, '--timeout', '2m']
    for (const { seed, schema, shown } of samples) {
      const flags = ['--value-schema-id', String(await register(`${topic}-${seed}`, schema))]
      if (schema.message) flags.push('--value-message', schema.message)
      // A process for each schema would take ten times as long.
      const produced = await callHere(['produce', topic, ...flags, ...cluster], { stdin: shown })
      expect(produced.code, `seed ${seed}: ${produced.stderr}`).toBe(0)
    }
    const lines = (await own.ok(`consume ${topic} --exit --decode`)).trimEnd().split('\n')
    expect(lines).toHaveLength(samples.length)
    for (const [index, { seed, shown }] of samples.entries()) {
      expect(lines[index], `seed ${seed}`).toBe(shown)
    }
  },
)
