import { expect, test } from 'vitest'
import type { Draft } from '#kafka/codec'
import * as m from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { Scene } from './scene.ts'
import { upsertionOf } from './users.ts'

const JAAS = 'listener.name.in.plain.sasl.jaas.config'
const BROKER = { resourceType: 4, resourceName: '1' }

async function alter(
  client: NodeConnection,
  changes: Partial<Draft<typeof m.AlterUserScramCredentialsRequest>>,
) {
  const draft = { deletions: [], upsertions: [], ...changes }
  const { results } = await client.send(
    m.AlterUserScramCredentialsRequest,
    m.AlterUserScramCredentialsResponse,
    draft,
  )
  return Object.fromEntries(results.map(({ user, errorCode }) => [user, errorCode]))
}

async function describeUsers(client: NodeConnection, ...names: string[]): Promise<string[]> {
  const draft = { users: names.map((name) => ({ name })) }
  const { results } = await client.send(
    m.DescribeUserScramCredentialsRequest,
    m.DescribeUserScramCredentialsResponse,
    draft,
  )
  return results.map((it) => `${it.user} ${it.credentialInfos[0]?.iterations ?? it.errorCode}`)
}

function setJaas(client: NodeConnection, value: string, configOperation = 0): Promise<unknown> {
  const resources = [{ ...BROKER, configs: [{ name: JAAS, configOperation, value }] }]
  return client.send(m.IncrementalAlterConfigsRequest, m.IncrementalAlterConfigsResponse, {
    resources,
    validateOnly: false,
  })
}

test('a deleted SCRAM user keeps a connection only until its session ends', () =>
  Scene.play({ 'connections.max.reauth.ms': '5000' }, async (scene) => {
    const admin = await scene.connect()
    const user = await upsertionOf('x=2C,y')
    await alter(admin, { upsertions: [user] })
    const client = await scene.connect(user.name)
    expect(await describeUsers(client)).toEqual(['admin 5000', 'x=2C,y 4096'])
    await alter(admin, { deletions: [user] })
    expect(await describeUsers(client, user.name, 'admin', 'admin')).toEqual([
      'x=2C,y 91',
      'admin 92',
    ])
    await scene.sleep(5_000)
    await expect(describeUsers(client)).rejects.toMatchObject({ code: 'LOGIN_FAILED' })
  }))

test('each invalid change of a SCRAM user gets its own error', () =>
  Scene.play({}, async (scene) => {
    const admin = await scene.connect()
    const good = await upsertionOf('good')
    const upsertions = [
      {},
      { name: '' },
      { name: 'few', iterations: 4095 },
      { name: 'many', iterations: 16_385 },
      { name: 'md5', mechanism: 3 },
      { name: 'twice' },
      { name: 'twice', mechanism: 2 },
    ].map((it) => ({ ...good, ...it }))
    const results = await alter(admin, {
      upsertions,
      deletions: [{ name: 'absent', mechanism: 1 }],
    })
    expect(results).toEqual({ good: 0, '': 93, few: 93, many: 93, md5: 33, twice: 92, absent: 91 })
    const deletions = Array.from({ length: 10_001 }, () => good)
    expect(await alter(admin, { deletions })).toEqual({ good: m.errorCodes.POLICY_VIOLATION })
    expect(await describeUsers(admin)).toEqual(['admin 5000', 'good 4096'])
  }))

test('users cannot delete their own credential', () =>
  Scene.play({}, async (scene) => {
    const deletions = [{ name: 'admin', mechanism: 1 }]
    expect(await alter(await scene.connect(), { deletions })).toEqual({
      admin: m.errorCodes.POLICY_VIOLATION,
    })
    expect(await alter(await scene.connect('ada', 'canary', 'PLAIN'), { deletions })).toEqual({
      admin: 0,
    })
  }))

test('PLAIN users change without a restart, and a broken entry is refused', () =>
  Scene.play({}, async (scene) => {
    const admin = await scene.connect()
    await setJaas(admin, 'PlainLoginModule required user_new=canary;')
    expect(await setJaas(admin, 'PlainLoginModule required user_ada=canary')).toMatchObject({
      responses: [
        {
          errorCode: m.errorCodes.INVALID_REQUEST,
          errorMessage: expect.stringContaining('semicolon'),
        },
      ],
    })
    await scene.connect('new', 'canary', 'PLAIN')
    await expect(scene.connect('ada', 'canary', 'PLAIN')).rejects.toThrow('Invalid username')
    expect(scene.linesWith('sasl.settings_refused')).toEqual([])
  }))

test('logins and changes of settings or credentials leave no secret in the log, the trace or a response', () =>
  Scene.play({}, async (scene) => {
    // Somebody has typed the password as the user name.
    const failure = await scene.connect('canary', 'canary', 'PLAIN').catch(String)
    const admin = await scene.connect()
    const user = await upsertionOf('new')
    const resources = [{ ...BROKER, configurationKeys: null }]
    const responses = [
      await alter(admin, { upsertions: [user] }),
      await setJaas(admin, 'PlainLoginModule required user_ada=canary;'),
      await setJaas(admin, 'canary canary'),
      await setJaas(admin, 'canary', 2),
      await admin.send(m.DescribeConfigsRequest, m.DescribeConfigsResponse, {
        resources,
        includeSynonyms: true,
      }),
    ]
    const all = JSON.stringify([failure, responses, scene.world.trace.lines])
    for (const text of [`"name":"${JAAS}"`, 'sasl.refused', 'AlterUserScram'])
      expect(all.includes(text), text).toBe(true)
    for (const secret of [
      'canary',
      user.saltedPassword.toString('base64'),
      user.saltedPassword.toString('hex'),
    ]) {
      expect(all.includes(secret), secret).toBe(false)
    }
  }))
