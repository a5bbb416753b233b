/**
 * `highwater schema copy`. Each test has its own two registries.
 *
 * @module-tag ci
 */
import { expect, it, onTestFinished } from 'vitest'
import { nodeFetchJson } from '#foundation/io'
import { copySubjects, planCopy, registryAccess, SchemaRegistry } from '#client/registry'
import { WAIT_MS } from '../harness/test-cluster.ts'
import { asConfluent, avro, save, startBuiltIn } from './registry.fixture.ts'
import type { Served } from './registry.fixture.ts'

const ALL = '/schemas?deleted=true&withConfig=true'

async function startPair(): Promise<readonly [Served, Served]> {
  const pair = [await startBuiltIn(), await startBuiltIn()] as const
  onTestFinished(async () => {
    await Promise.all(pair.map((it) => it.close()))
  })
  return pair
}

function holderOf(name: string): string {
  return JSON.stringify({ type: 'record', name: 'Holder', fields: [{ name: 'it', type: name }] })
}

async function modesOf(registry: Served, ...subjects: string[]): Promise<unknown[]> {
  const answers = await Promise.all(subjects.map((it) => registry.ask(`/mode/${it}`)))
  return answers.map((it) => (it as { mode?: string }).mode)
}

it('copies ids, references, deletions and levels, and catches up', async () => {
  const [source, target] = await startPair()
  await source.ok('schema config --level NONE')
  await source.ok('schema register z -', avro('Old'))
  await source.ok('schema register z -', avro('New'))
  await source.ok('schema register a - -r Old=z@1', holderOf('Old'))
  await source.ok('schema register a - -r New=z@2', holderOf('New'))
  await source.ok('schema delete a 1')
  await source.ok('schema delete z 1')
  await source.ok('schema config z --level FULL')
  await source.ok('schema register p -', 'syntax = "proto3"; message P {}')
  const copy = `schema copy --from ${source.url}`
  expect(await target.ok(`${copy} --dry-run`)).toContain(
    'Would copy 5 versions, 2 deletions and 2 levels',
  )
  expect(await target.ask(ALL)).toEqual([])
  await target.ask('/mode/z', 'PUT', { mode: 'READONLY' })
  await target.ok(copy)
  expect(await target.ask(ALL)).toEqual(await source.ask(ALL))

  await source.ok('schema register a -', avro('Other'))
  await source.ok('schema delete p')
  await target.ok('schema delete a 2')
  expect(await target.ok(`${copy} --dry-run`)).toMatch(
    /Would bring back version 2 of subject 'a'.*\nWould delete version 1 of subject 'p'/,
  )
  await source.ok(`schema copy --to ${target.url}`)
  expect(await target.ask(ALL)).toEqual(await source.ask(ALL))
  expect(await modesOf(target, 'a', 'p', 'z')).toEqual([undefined, undefined, 'READONLY'])
  expect(await target.ok(copy)).toBe(
    'Copied 0 versions, 0 deletions and 0 levels; the target had 6 versions already\n',
  )
})

it('writes nothing if an id or a version is taken', async () => {
  const [source, target] = await startPair()
  for (const name of ['A', 'B', 'C']) await source.ok(`schema register ${name} -`, avro(name))
  await target.ok('schema register A -', avro('A', 'other'))
  await target.ok('schema register C -', avro('B'))
  const before = await target.ask(ALL)
  const { code, stderr } = await target.run(`schema copy --from ${source.url}`)
  expect(stderr.split('\n').slice(1, -1)).toEqual([
    expect.stringContaining("id 1 is version 1 of subject 'A' in the source, and another schema"),
    expect.stringContaining("subject 'C' has id 3 in the source, and 2 in the target"),
  ])
  expect([code, await target.ask(ALL)]).toEqual([1, before])
})

it("keeps another registry's text with its GUID, and knows it again without one", async () => {
  const [source, target] = await startPair()
  for (const [id, subject, schema, guid] of [
    [7, 'a', '{"type": "string"}', '346cd666-f150-9ac3-d9df-73bb80271146'],
    [8, 'b', '{"type": "int"}', '2a09f513-6709-71c9-f439-b4179dd21393'],
  ] as const) {
    await source.ask(`/mode/${subject}`, 'PUT', { mode: 'IMPORT' })
    expect(
      await source.ask(`/subjects/${subject}/versions`, 'POST', { id, version: 3, schema, guid }),
    ).toMatchObject({ schema })
  }
  await target.ok(`schema copy a --from ${source.url}`)
  expect(await target.ask(ALL)).toEqual(await source.ask(`${ALL}&subjectPrefix=a`))
  const copy = `schema copy --from ${(await asConfluent(source.url)).url}`
  expect(await target.ok(copy)).toContain('Copied 1 version')
  expect(await target.ask('/subjects/b/versions/3')).toMatchObject({ id: 8, schema: '"int"' })
  expect(await target.ok(copy)).toContain('Copied 0 versions')
})

it('gives each side its own login, and takes along what the named subjects need', async () => {
  const [source, target] = await startPair()
  await source.ok('schema config --level FULL')
  for (const name of ['Left', 'Part']) await source.ok(`schema register ${name} -`, avro(name))
  await source.ok('schema register whole - -r Part=Part', holderOf('Part'))
  const from = await asConfluent(source.url, { login: 'ann:one' })
  const to = await asConfluent(target.url, { login: 'bob:two' })
  const fromFile = save(
    'from.properties',
    `schema.registry.url=${from.url}\nbasic.auth.user.info=ann:one`,
  )
  const toFile = save('to.properties', 'basic.auth.user.info=bob:two')
  const refused = await target.run(
    `schema copy --from ${from.url} --schema-registry ${to.url} --command-config ${toFile}`,
  )
  expect(refused.stderr).toMatch(/wants a login.*--from-config/)
  await target.ok(
    `schema copy whole --from-config ${fromFile} --to ${to.url} --to-config ${toFile}`,
  )
  expect(await target.ask(ALL)).toMatchObject([
    { subject: 'Part', id: 2, config: { compatibilityLevel: 'FULL' } },
    { subject: 'whole', id: 3, config: { compatibilityLevel: 'FULL' } },
  ])
  expect(await target.ask('/config')).toEqual({ compatibilityLevel: 'BACKWARD' })
})

it('puts the mode back after a refusal, a failure and a signal', async () => {
  const [source, target] = await startPair()
  for (const name of ['a', 'b', 'c']) await source.ok(`schema register ${name} -`, avro(name))
  const copyWith = async (subject: string, status: number) => {
    const answer = [status, { error_code: status * 100 + 1, message: 'Not today' }] as const
    const { url } = await asConfluent(target.url, {
      intercept: (it) => (it === `POST /subjects/${subject}/versions` ? answer : undefined),
    })
    return source.run(`schema copy --to ${url}`)
  }
  const expectState = async (subjects: string[]): Promise<void> => {
    expect(await target.ask('/subjects')).toEqual(subjects)
    expect(await modesOf(target, 'a', 'b', 'c')).toEqual([undefined, undefined, undefined])
  }
  const failed = { code: 1, stderr: expect.stringContaining('Not today') as unknown }
  expect(await copyWith('a', 500)).toMatchObject(failed)
  await expectState([])

  const clientOf = ({ url }: Served) =>
    new SchemaRegistry({
      access: registryAccess(url),
      fetchJson: nodeFetchJson,
      timeoutMs: WAIT_MS,
      loginAdvice: '',
    })
  const stop = new AbortController()
  const plan = await planCopy(clientOf(source), clientOf(target), [])
  const hooks = {
    signal: stop.signal,
    onStep: () => stop.abort(),
    onProblem: expect.unreachable,
    warn: expect.unreachable,
  }
  await copySubjects(clientOf(target), plan, hooks)
  await expectState(['a'])

  expect(await copyWith('b', 422)).toMatchObject(failed)
  await expectState(['a', 'c'])
})
