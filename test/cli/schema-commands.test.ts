/**
 * `highwater schema` with the built-in registry, which it finds by itself, and with those of others.
 *
 * @module-tag ci
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { freePorts } from '../harness/processes.ts'
import { startRegistry } from '../harness/registry.ts'
import { startTeams } from '../harness/teams.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import { asConfluent, avro, save, startBuiltIn } from './registry.fixture.ts'
import type { Served } from './registry.fixture.ts'

let own: Served

beforeAll(async () => {
  own = await startBuiltIn()
})
afterAll(() => own.close())

async function json(line: string, stdin?: string): Promise<Record<string, unknown>> {
  return JSON.parse((await own.run(`${line} --format json`, stdin)).stdout) as Record<
    string,
    unknown
  >
}

/** Only version 1 keeps the field `b` from being required. */
async function registerHistory(subject: string): Promise<string> {
  await own.ok(`schema register ${subject} -`, avro('A', 'a'))
  await own.ok(`schema register ${subject} -`, avro('A', 'a', 'b?'))
  return avro('A', 'a', 'b')
}

describe('register and get', { tags: 'ci' }, () => {
  it.each([
    [
      'big.avsc',
      'AVRO',
      '// Ours\r\n{"type":"record","name":"B","doc":"a, {b}: \u202e","fields":[{"name":"n","type":"long","default":9007199254740993}]}',
      '      "default": 9007199254740993\n',
    ],
    ['avro.json', 'AVRO', avro('C'), '  "fields": []\n'],
    ['choice.json', 'JSON', '{"oneOf":[{"type":"string"}]}', '  "oneOf": [\n'],
    ['plain.proto', 'PROTOBUF', 'syntax="proto3";message A{int32 a=1;}', '  int32 a = 1;\n'],
  ])('%s comes back readable, and is the same schema', async (name, schemaType, text, line) => {
    const path = save(name, Buffer.from(`\uFEFF${text}`, 'utf16le'))
    const { id } = await json(`schema register a/${name} ${path}`)
    const printed = await own.ok(`schema get a/${name}`)
    expect(printed).toContain(line)
    expect(await json(`schema register a/${name} -`, printed)).toMatchObject({
      id,
      version: 1,
      isNew: false,
    })
    const found = await json(`schema get a/${name} 1`)
    expect(found).toMatchObject({ id, schemaType })
    for (const key of [id, found['guid']])
      expect(await own.ok(`schema get --id ${String(key)}`)).toBe(printed)
  })

  it('takes references by a flag, which `get` repeats', async () => {
    await own.ok('schema register address -', avro('Address', 'city'))
    const user = '{"type":"record","name":"User","fields":[{"name":"home","type":"Address"}]}'
    expect((await own.run('schema register user -', user)).stderr).toContain('Invalid schema')
    await own.ok('schema register user - -r Address=address', user)
    expect((await own.run('schema get user')).stderr).toContain('--reference Address=address@1')
  })

  it('normalizes if it is asked to', async () => {
    await own.ok('schema register normal - --normalize', '{"type":"object","title":"t"}')
    const again = await json(
      'schema register normal - --normalize',
      '{"title":"t","type":"object"}',
    )
    expect(again).toMatchObject({ version: 1, isNew: false })
  })

  it('suggests the subject of a topic', async () => {
    await own.ok('schema register tickets-value -', avro('T'))
    const { code, stderr } = await own.run('schema get tickets')
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining("Did you mean subject 'tickets-value'"),
    ])
  })
})

describe('the imports of a .proto file', { tags: 'ci' }, () => {
  const proto = (body: string): string => `syntax = "proto3";\n${body}`

  it('are checked and registered first', async () => {
    save('p/base/unit.proto', proto('message Unit {}'))
    const money = (fields: string) =>
      save(
        'p/money.proto',
        proto(`import "base/unit.proto"; message Money { Unit unit = 1; ${fields} }`),
      )
    money('int64 cents = 2;')
    const imports =
      '// import "gone.proto";\nimport "money.proto"; import "google/type/date.proto";'
    const bill = save(
      'p/bill.proto',
      proto(`${imports} message Bill { Money sum = 1; google.type.Date day = 2; }`),
    )
    expect(await own.ok(`schema check bills ${bill}`)).toContain(
      "would begin the new subject 'bills'",
    )
    expect(await own.ask('/subjects')).not.toContain('base/unit.proto')
    expect(await json(`schema register bills ${bill}`)).toMatchObject({
      version: 1,
      imports: [{ subject: 'base/unit.proto' }, { subject: 'money.proto' }],
    })
    // Without its folder, the file refers to the subjects.
    expect(await own.ok('schema register bills -', await own.ok('schema get bills'))).toContain(
      'is already version 1',
    )
    money('string cents = 2;')
    const { code, stdout } = await own.run(`schema check bills ${bill}`)
    expect(stdout).toMatch(
      /money.proto does not fit subject 'money.proto':\n {2}Breaks version 1 .*cents/,
    )
    expect(code).toBe(1)
  })

  it('must be found, and not lead in a circle or out of the folder', async () => {
    save('q/secret.proto', proto('message S {}'))
    const outside = await own.run(
      `schema register q ${save('q/in/a.proto', proto('import "../secret.proto";'))}`,
    )
    expect(outside.stderr).toContain('../secret.proto is neither a file nor a subject')
    const circle = await own.run(
      `schema register q ${save('q/b.proto', proto('import "b.proto";'))}`,
    )
    expect([circle.code, circle.stderr]).toEqual([2, expect.stringContaining('leads in a circle')])
  })
})

describe('check', () => {
  it('follows the level, says why as `register` does, and changes nothing', async () => {
    const next = save('next.avsc', await registerHistory('levels'))
    expect(await own.ok(`schema check levels ${next} fresh ${next}`)).toMatch(
      /fits subject 'levels'\n.*new subject 'fresh'\n$/,
    )
    expect(await own.ok('schema config levels')).toContain("the registry's level BACKWARD")
    await own.ok('schema config levels --level backward_transitive')
    const reason = /:\n {2}Breaks version 1 \(BACKWARD_TRANSITIVE\) at A\.b: .*default.*\n$/
    expect(await own.run(`schema check levels ${next}`)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(reason),
    })
    expect(await own.run(`schema register levels ${next}`)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(reason),
    })
    expect(await own.ok('schema check levels -', avro('A', 'a'))).toContain('is version 1')
    expect(await json('schema check fresh -', '{"type":"record"}')).toMatchObject({
      isCompatible: false,
    })
    expect(await own.ask('/subjects/levels/versions')).toEqual([1, 2])
  })

  it(
    'follows a transitive level where a registry compares with one version at a time',
    { tags: 'ci' },
    async () => {
      const next = await registerHistory('single')
      const { url } = await asConfluent(own.url, {
        intercept: (it) => (/^POST \/compatibility.*versions\?/.test(it) ? [404, {}] : undefined),
      })
      await own.ok(`schema check single - --schema-registry ${url}`, next)
      await own.ok('schema config single --level BACKWARD_TRANSITIVE')
      expect(
        (await own.run(`schema check single - --schema-registry ${url}`, next)).stdout,
      ).toContain('Breaks version 1')
    },
  )

  it(
    'tells a refusal from a missing verdict by its exit code, if asked',
    { tags: 'ci' },
    async () => {
      const next = await registerHistory('codes')
      const { url } = await asConfluent(own.url, { intercept: () => [500, {}] })
      const codeOf = async (schema: string, more = ''): Promise<unknown> =>
        (await own.run(`schema check codes - --detailed-exit-code${more}`, schema)).code
      expect(await codeOf(next)).toBe(0)
      expect(await codeOf(avro('A', 'c'))).toBe(3)
      expect(await codeOf(avro('A', 'c'), ` --schema-registry ${url}`)).toBe(1)
    },
  )

  it('names a command that allows what older registries accept', { tags: 'ci' }, async () => {
    const schema = avro('my-shop.Order', 'a')
    const { stderr } = await own.run('schema register lax -', schema)
    const [, command = ''] = /\(highwater (.*?)\)/.exec(stderr) ?? []
    expect(await own.ok(command.replace('SUBJECT', 'lax'))).toContain('are not validated')
    await own.ok('schema register lax -', schema)
    expect(await json('schema config lax --validate-new-schemas true')).toMatchObject({
      validateNewSchemas: true,
    })
  })

  it('doubts a mistyped subject, and a file in Avro IDL', { tags: 'ci' }, async () => {
    const next = save('typo.avsc', await registerHistory('typos-value'))
    const stderr = expect.stringContaining("Did you mean subject 'typos-value'")
    expect(await own.run(`schema check typos ${next}`)).toMatchObject({ code: 0, stderr })
    const strict = await own.run(`schema check typos ${next} --must-exist`)
    expect(strict).toMatchObject({ code: 1, stderr })
    const idl = await own.run(`schema check typos ${save('a.avdl', 'protocol A {}')}`)
    expect(idl.stderr).toContain('Avro IDL')
  })

  it('names a command that lets a JSON Schema gain a property', { tags: 'ci' }, async () => {
    const [first, next] = [{}, { email: { type: 'string' } }].map((properties, index) =>
      save(`open-${index}.json`, JSON.stringify({ type: 'object', properties })),
    )
    await own.ok(`schema register open ${first}`)
    const { stdout } = await own.run(`schema check open ${next}`)
    const [, command = ''] = /\(highwater (.*?)\)/.exec(stdout) ?? []
    expect(await own.ok(command.replace('SUBJECT', 'open'))).toContain('the policy LENIENT')
    await own.ok(`schema check open ${next}`)
  })

  it('never passes without a verdict, and repeats no login', async () => {
    const message = `No leader for ann:canary, who sent ${btoa('ann:canary')}`
    const { url } = await asConfluent(own.url, {
      login: 'ann:canary',
      intercept: (it) =>
        it.startsWith('POST /compatibility') ? [500, { error_code: 50_004, message }] : undefined,
    })
    const line = 'schema check s - --format json --schema-registry'
    const { code, stdout } = await own.run(
      `${line} ${url.replace('//', '//ann:canary@')}`,
      avro('A'),
    )
    expect(JSON.parse(stdout)).toEqual({
      error: {
        code: 'UNREACHABLE',
        message: expect.stringContaining('for [hidden], who sent [hidden]'),
      },
    })
    expect(code).toBe(1)
    const noRegistry = await startRegistry({})
    expect((await own.run(`${line} ${noRegistry.url}`, avro('A'))).code).toBe(1)
  })
})

it(
  'lists the same from every registry, and asks its own nothing for each subject',
  { tags: 'ci' },
  async () => {
    for (const subject of ['list-a', 'list-b', 'list-c']) await registerHistory(subject)
    await own.ok('schema config list-b --level FULL')
    await own.ok('schema delete list-b 2')
    await own.ok('schema delete list-c')
    const line = 'schema list --prefix list- --deleted'
    const listed = await json(line)
    expect(listed['subjects']).toMatchObject([
      { subject: 'list-a', schemaType: 'AVRO', versions: [1, 2], level: 'BACKWARD' },
      { subject: 'list-b', versions: [1], deletedVersions: [2], level: 'FULL' },
      { subject: 'list-c', versions: [], deletedVersions: [1, 2] },
    ])
    const paging = await asConfluent(own.url)
    const plain = await asConfluent(own.url, {
      intercept: (it) => (it.startsWith('GET /schemas?') ? [404, {}] : undefined),
    })
    for (const { url } of [paging, plain])
      expect(await json(`${line} --schema-registry ${url}`)).toEqual(listed)
    expect(paging.requests.filter((it) => it.includes('/versions'))).toEqual([])
    const watched = await asConfluent(own.url, { keepsConfigs: true })
    await own.ok(`${line} --schema-registry ${watched.url}`)
    expect(watched.requests.filter((it) => it.includes('/list-'))).toEqual([])
    expect(await own.ok('schema list --prefix list-')).toMatch(/\nlist-b +AVRO +1 +1 +\d+ +FULL\n$/)
    expect(await own.ok('schema list list-b --deleted')).toMatch(
      /\n +2 +\d+ +AVRO +yes +[\da-f-]{36} +-\n$/,
    )
  },
)

it('deletes softly, and permanently in one step', async () => {
  await own.ok('schema register gone -', avro('Gone'))
  const { id } = await json('schema register gone -', avro('Gone', 'a?'))
  expect(await own.ok('schema delete gone --permanent --dry-run')).toContain('2 versions (1, 2)')
  expect(await own.ok('schema delete gone latest')).toBe("Deleted version 2 of subject 'gone'\n")
  await own.ok('schema get gone 2 --deleted')
  await own.ok(`schema get --id ${String(id)}`)
  expect(await json('schema delete gone --permanent')).toMatchObject({ versions: [1, 2] })
  expect((await own.run(`schema get --id ${String(id)}`)).code).toBe(1)
})

describe('without a named registry', () => {
  it('produce and consume find it, and a pipe still gets the stored bytes', async () => {
    await own.ok('schema register teas-value -', avro('Tea', 'name'))
    await own.ok('produce teas --value-subject teas-value', '{"name":"green"}')
    expect(await own.ok('consume teas -e --decode')).toBe('{"name":"green"}\n')
    for (const flags of ['', ' --key-format hex'])
      expect(await own.ok(`consume teas -e -f %S${flags}`)).toBe('11')
  })

  it('the error says how to turn it on', { tags: 'ci' }, async () => {
    const kafka = await startTestCluster({ brokers: 1 })
    onTestFinished(async () => {
      await kafka.close()
    })
    const { code, stderr } = await highwater(['schema', 'list', '-b', kafka.bootstrap])
    expect(stderr).toMatch(/--set schema\.registry\.listener=.*--schema-registry/)
    expect(code).toBe(2)
  })

  it.for(['false', 'true'])(
    "the login is Kafka's, with allow.anonymous=%s",
    { tags: 'ci' },
    async (allowed) => {
      const [kafkaPort, port] = await freePorts(2)
      const settings = {
        'schema.registry.listener': `127.0.0.1:${port}`,
        'schema.registry.allow.anonymous': allowed,
      }
      const teams = await startTeams(settings, kafkaPort)
      onTestFinished(() => teams.stop())
      expect(
        (await teams.admin('schema register t-value - --timeout 2m', avro('A'))).stdout,
      ).toContain('Registered')
      expect((await teams.alice('schema list')).stderr).toMatch(
        /needs DESCRIBE_CONFIGS.*--schema-registry/,
      )
    },
  )
})
