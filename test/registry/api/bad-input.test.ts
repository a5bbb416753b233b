/** The fixture checks of each refusal that it leaves `_schemas` as it was. */
import { expect, test } from 'vitest'
import { avro, json, parcel, protobuf, startRegistry } from './api.fixture.ts'

const REGISTER = 'POST /subjects/a/versions'

type Case = readonly [request: string, body: unknown, refusal: RegExp]

async function expectRefusals(cases: readonly Case[]): Promise<void> {
  const { refusal, register } = await startRegistry()
  await register('known', parcel())
  for (const [request, body, wanted] of cases) {
    expect(await refusal(request, body), request).toMatch(wanted)
  }
}

test('a malformed request gets the error for its part', async () => {
  await expectRefusals([
    ['GET /nothing', undefined, /^404 /],
    ['GET /schemas/ids/one', undefined, /^404 /],
    ['PUT /subjects', {}, /^405 .*allowed are GET/],
    ['GET /subjects/100%/versions', undefined, /^400 .*%25/],
    ['GET /subjects?limit=few', undefined, /^400 .*limit/],
    [REGISTER, undefined, /^400 .*empty/],
    [REGISTER, Buffer.from('{"schema":'), /^400 /],
    [REGISTER, Buffer.from('{"schema":"\xFF"}', 'latin1'), /^400 /],
    [REGISTER, [], /^400 .*JSON object/],
    [REGISTER, null, /^400 .*JSON object/],
    [REGISTER, {}, /^42201 .*empty/],
    [REGISTER, { schema: { type: 'int' } }, /^42201 .*one JSON string/],
    [REGISTER, { ...parcel(), schemaType: 'XML' }, /^42201 .*XML/],
    [REGISTER, { ...parcel(), references: [{ name: 'x' }] }, /^42201 .*references\.0\.subject/],
    [REGISTER, { ...parcel(), metadata: { properties: ['x'] } }, /^42201 .*properties/],
    [REGISTER, { ...parcel(), metadata: { tags: { to: 'x' } } }, /^42201 .*tags\.to/],
    [REGISTER, { ...parcel(), version: 1.5 }, /^42201 .*version/],
    [REGISTER, avro({ type: 'Unknown' }), /^42201 .*Unknown/],
    [REGISTER, protobuf('message {'), /^42201 /],
    [REGISTER, { schemaType: 'JSON', schema: '{' }, /^42201 /],
    ...['0', '-2', 'first', '2147483648'].map((version): Case => [
      `GET /subjects/known/versions/${version}`,
      undefined,
      /^42202 /,
    ]),
    ['PUT /config', { compatibility: 'SIDEWAYS' }, /^42203 .*BACKWARD/],
    ['PUT /config/a', { normalize: 'yes' }, /^42203 .*normalize/],
    ['PUT /mode', { mode: 'ASLEEP' }, /^42204 .*READONLY/],
    ['PUT /mode/a', {}, /^42204 /],
    ['POST /subjects/a%00b/versions', parcel(), /^42208 /],
    ['POST /subjects//versions', parcel(), /^42208 /],
    ['PUT /config/__GLOBAL', {}, /^42208 /],
    ['PUT /config/a', { alias: '*' }, /^42208 /],
    ['PUT /mode/*', { mode: 'READONLY' }, /^42208 /],
  ])
})

test('a body that a web page could send as a form is refused', async () => {
  const { refusal } = await startRegistry()
  expect(await refusal(REGISTER, parcel(), { 'content-type': 'text/plain' })).toMatch(/^415 /)
})

test('what the registry lacks is refused by name', async () => {
  const rules = { domainRules: [{ name: 'hide', type: 'ENCRYPT' }] }
  const references = [{ name: 'x', subject: ':.test:known', version: 1 }]
  const lacking = [
    ['POST /subjects/:.test:a/versions', parcel(), 'contexts'],
    ['POST /subjects/:.test/versions', parcel(), 'contexts'],
    ['GET /contexts/.test/subjects', undefined, 'contexts'],
    ['GET /schemas/ids/1?subject=:.test:', undefined, 'contexts'],
    ['GET /schemas/ids/1/versions?subject=:.test:', undefined, 'contexts'],
    ['PUT /config/:.test:', {}, 'contexts'],
    [REGISTER, { ...parcel(), references }, 'contexts'],
    [REGISTER, { ...parcel(), ruleSet: rules }, 'rules and encryption'],
    ['PUT /config', { defaultRuleSet: rules }, 'rules and encryption'],
    ['GET /schemas?ruleType=ENCRYPT', undefined, 'rules'],
    ['GET /dek-registry/v1/keks', undefined, 'encryption keys'],
    ['POST /exporters', {}, 'exporters'],
    ['POST /associations', {}, 'associations'],
    ['GET /schemas?resourceType=topic', undefined, 'associations'],
    ['POST /subjects/known/versions/1/tags', {}, 'changes of schema tags'],
    [REGISTER, { ...parcel(), schemaTagsToAdd: [{}] }, 'changes of schema tags'],
    ['GET /schemas/ids/1?findTags=PII', undefined, 'searches for schema tags'],
    ['GET /subjects/known/versions/1?findTags=PII', undefined, 'searches for schema tags'],
    [`${REGISTER}?force=true`, parcel(), 'forced registrations'],
  ] as const
  await expectRefusals(
    lacking.map(([request, body, name]) => [request, body, RegExp(`^42205 .*implement ${name}`)]),
  )
})

test('empty lists for those features are no use of them', async () => {
  const { register } = await startRegistry()
  const unused = { ruleSet: { domainRules: [], migrationRules: null }, schemaTagsToAdd: [] }
  const body = { ...parcel(), ...unused, schemaType: null, references: null, id: -1 }
  expect(await register('a', body)).toMatchObject({ id: 1 })
})

test('every route refuses a schema for its size before it parses it', { tags: 'ci' }, async () => {
  // Each has an error at its start, which a parser would find first.
  const words = `"${'x'.repeat(98)}" `.repeat(10_001)
  const bodies = [
    { schema: `} ${words}` },
    { schemaType: 'JSON', schema: `} ${words}` },
    protobuf(`} "//" ${words}`),
    { schemaType: 'PROTOBUF', schema: Buffer.alloc(1_000_001, 255).toString('base64') },
  ]
  const routes = [
    REGISTER,
    'POST /subjects/known',
    'POST /compatibility/subjects/known/versions',
    'POST /compatibility/subjects/known/versions/1?verbose=true',
  ]
  await expectRefusals(
    routes.flatMap((route) => bodies.map((body): Case => [route, body, /^42209 .*too large/])),
  )
})

test('white space and comments do not count for the size of a schema', { tags: 'ci' }, async () => {
  const { register } = await startRegistry()
  const [blanks, comment] = [' '.repeat(1_100_000), `/* ${'x'.repeat(1_100_000)} */`]
  const bodies = [
    { schema: `${blanks}${comment}"int"` },
    { schemaType: 'JSON', schema: `{${blanks}}${blanks}` },
    protobuf(`${blanks}${comment} message M {}`),
  ]
  for (const [index, body] of bodies.entries()) {
    expect(await register(`s${index}`, body)).toMatchObject({ id: index + 1 })
  }
})

test('what is beyond a limit of the guide is refused', { tags: 'ci' }, async () => {
  const nested = (levels: number, open: string, inner: string, close: string): string =>
    open.repeat(levels) + inner + close.repeat(levels)
  const properties = Object.fromEntries(Array.from({ length: 100_000 }, (_, it) => [it, '']))
  await expectRefusals([
    [REGISTER, json({ title: 'x'.repeat(1_000_000) }), /^42209 .*Allowed are 1000000/],
    ['PUT /config', { compatibilityGroup: 'x'.repeat(1_000_000) }, /^42209 .*Allowed are 1000000/],
    [REGISTER, { schema: ' '.repeat(4 * 1024 * 1024) }, /^42209 .*4194304 bytes/],
    [REGISTER, Buffer.from(nested(2_000_000, '[', '', ']')), /^42209 .*10000 JSON values/],
    [REGISTER, { ...parcel(), metadata: { properties } }, /^42209 .*10000 JSON values/],
    [
      REGISTER,
      { ...parcel(), metadata: { sensitive: ['x'.repeat(250_000)] } },
      /^42209 .*metadata/,
    ],
    [`POST /subjects/${'s'.repeat(1_025)}/versions`, parcel(), /^42208 /],
    [REGISTER, { schema: nested(101, '{"type":"array","items":', '"int"', '}') }, /^42201 .*100/],
    [REGISTER, { ...json({}), schema: nested(101, '{"not":', '{}', '}') }, /^42201 .*100/],
    [REGISTER, protobuf(nested(101, 'message M {', '', '}')), /^42201 .*100/],
    [REGISTER, { schema: nested(500_000, '[', '', ']') }, /^42201 .*nested/],
  ])
})

test('what is just within them is stored whole', { tags: 'ci' }, async () => {
  const { ask, register } = await startRegistry()
  const body = json({ title: ',[{'.repeat(332_000) })
  await register('s'.repeat(1_024), { ...body, schema: body.schema + ' '.repeat(3_000_000) })
  expect(await ask('GET /schemas/ids/1')).toMatchObject(body)
})
