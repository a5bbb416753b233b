import { expect, test } from 'vitest'
import * as m from '#kafka/protocol'
import {
  conversations,
  conversationSettings,
  converse,
} from '../../test/harness/sasl/conversations.ts'
import { Scene } from './scene.ts'
import { saslOf } from './users.ts'

const SHORT = { 'connections.max.reauth.ms': '2000' }
const JAAS = 'listener.name.in.plain.sasl.jaas.config'

test('each order of requests gets the answers of Apache Kafka', () =>
  Scene.play({}, async (scene) => {
    for (const [name, steps, results] of conversations) {
      const startMs = scene.world.nowMs
      expect(await converse(await scene.raw(), steps), name).toBe(results)
      // The node must close at once, not at its login timeout.
      expect(scene.world.nowMs - startMs, name).toBeLessThan(5_000)
    }
    expect(scene.linesWith('request.failed')).toEqual([])
  }))

test('a handshake gets 34 without a session lifetime, or right after a renewal', () =>
  Scene.play({}, async (scene) => {
    const unlimited = await scene.connect()
    const draft = { mechanism: 'SCRAM-SHA-256' }
    expect(
      (await unlimited.send(m.SaslHandshakeRequest, m.SaslHandshakeResponse, draft)).errorCode,
    ).toBe(34)
    const client = await scene.raw()
    for (let count = 0; count < 2; count++) {
      await client.handshake()
      expect((await client.authenticate('\0ada\0canary'))?.sessionLifetimeMs).toBe(600_000)
    }
    expect([await client.handshake(), await client.metadata()]).toEqual([34, 3])
  }))

test('a client may repeat an ApiVersions request that was too new', () =>
  Scene.play({}, async (scene) => {
    const client = await scene.raw()
    const refusal = await client.bare(Buffer.from('0012006300000001ffff00', 'hex'))
    expect([refusal?.readInt16BE(4), await client.versions()]).toEqual([35, 0])
  }))

test('a session ends after handshake version 0 too, whatever the wall clock does', () =>
  Scene.play(SHORT, async (scene) => {
    const client = await scene.raw()
    await client.handshake('SCRAM-SHA-256', 0)
    await saslOf(scene.io, 'SCRAM-SHA-256', 'admin').logIn(
      async (it) => (await client.bare(it)) as Buffer,
    )
    expect(await client.metadata()).toBe(3)
    scene.node(1).machine.jumpWall(-60_000)
    await scene.sleep(3_000)
    expect(await client.metadata()).toBe('closed')
    expect(scene.metric('expired_connections_killed_count')).toBe(1)
  }))

test('our client renews its session and keeps its requests in order', () =>
  Scene.play(SHORT, async (scene) => {
    const client = await scene.connect()
    for (const pauseMs of [100, 1_700, 5_000]) {
      await scene.sleep(pauseMs)
      const order: number[] = []
      const ask = (index: number) =>
        client
          .send(m.MetadataRequest, m.MetadataResponse, { topics: [] })
          .then(() => order.push(index))
      await Promise.all([1, 2, 3].map(ask))
      expect(order).toEqual([1, 2, 3])
    }
    expect(scene.metric('successful_reauthentication_total')).toBe(2)
  }))

test('an unknown SCRAM user looks like a known one with a wrong password', () =>
  Scene.play({}, async (scene) => {
    const saltOf = async (user: string): Promise<string | undefined> => {
      const client = await scene.raw()
      await client.handshake('SCRAM-SHA-256')
      const challenge = String((await client.authenticate(`n,,n=${user},r=abc`))?.authBytes)
      const salt = atob(/,s=(.*),i=5000$/.exec(challenge)?.[1] ?? '')
      expect(salt).toMatch(/^[0-9a-z]{26}$/)
      return salt
    }
    expect(new Set(await Promise.all(['admin', 'eve', 'eve', 'mal'].map(saltOf))).size).toBe(3)
    for (const user of ['admin', 'eve']) {
      await expect(scene.connect(user, 'wrong')).rejects.toThrow(/: Invalid username or password$/)
    }
  }))

test('a JAAS entry without users lets nobody in', () =>
  Scene.play(
    { [JAAS]: 'PlainLoginModule required username=ada password=canary;' },
    async (scene) => {
      for (const text of ['\0ada\0canary', '\0ada\0', '\0\0', '\0ANONYMOUS\0x', '']) {
        const client = await scene.raw()
        await client.handshake()
        expect((await client.authenticate(text))?.errorCode).toBe(58)
      }
    },
  ))

test('failures are delayed, counted, and logged once a minute for an address', () =>
  Scene.play({ 'connection.failed.authentication.delay.ms': '700' }, async (scene) => {
    const startMs = scene.world.nowMs
    const tries = Array.from({ length: 50 }, () =>
      scene.connect('ada', 'no', 'PLAIN').catch(() => scene.world.nowMs - startMs),
    )
    for (const tookMs of await Promise.all(tries)) expect(tookMs).toBeGreaterThan(699)
    expect(scene.metric('failed_authentication_total')).toBe(50)
    await scene.sleep(55_000)
    expect(scene.linesWith('sasl.refused')).toHaveLength(1)
    await scene.sleep(10_000)
    expect(scene.linesWith('sasl.refused')[1]).toContain('"suppressed":49')
  }))

test('a connection has ten seconds to log in, and a silent one is not counted', () =>
  Scene.play({}, async (scene) => {
    const startMs = scene.world.nowMs
    const [silent, slow, good] = await Promise.all([scene.raw(), scene.raw(), scene.connect()])
    await scene.sleep(8_000)
    expect(await slow.handshake()).toBe(0)
    expect([await silent.next(), await slow.next()]).toEqual([null, null])
    expect(Math.round((scene.world.nowMs - startMs) / 1000)).toBe(10)
    await scene.sleep(1_000)
    expect([scene.metric('failed_authentication_total'), good.isClosed]).toEqual([1, false])
  }))

test('a stranger gets few decoded elements and queued frames; a user gets large frames', () =>
  Scene.play({ 'sasl.server.max.receive.size': '1000' }, async (scene) => {
    const topicsOf = (length: number) => ({
      topics: Array.from({ length }, (_, it) => ({ name: `t${it}` })),
      allowAutoTopicCreation: false,
    })
    const client = await scene.raw()
    await client.handshake()
    expect(await client.send(m.MetadataRequest, m.MetadataResponse, 6, topicsOf(100))).toBeNull()

    const hasty = await scene.raw()
    const header = { correlationId: 1, clientId: null }
    const login = m.encodeRequest(m.SaslAuthenticateRequest, 0, header, {
      authBytes: Buffer.from('\0ada\0canary'),
    })
    await hasty.handshake()
    hasty.connection.write([Buffer.concat(Array.from({ length: 30 }, () => login).flat())])
    let answerCount = 0
    while (answerCount < 30 && (await hasty.next()) !== null) answerCount += 1
    expect(answerCount).toBe(16)

    const user = await scene.connect()
    expect(
      (await user.send(m.MetadataRequest, m.MetadataResponse, topicsOf(200))).topics,
    ).toHaveLength(200)
  }))

const CONTROLLER = {
  'node.id': '1',
  'process.roles': 'broker,controller',
  listeners: 'IN://m1:9092,CONTROLLER://m1:9093',
  'controller.listener.names': 'CONTROLLER',
  'controller.quorum.bootstrap.servers': 'm1:9093',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  ...conversationSettings('controller'),
  [JAAS]: 'PlainLoginModule required username=ada password=canary user_ada=canary;',
}
const start = (settings: Record<string, string>) => Scene.play(settings, async () => {})

test('SCRAM among controllers is refused, and PLAIN or mTLS is suggested', async () => {
  const settings = { ...CONTROLLER, 'sasl.mechanism.controller.protocol': 'SCRAM-SHA-256' }
  await expect(start(settings)).rejects.toThrow(/sasl.mechanism.controller.protocol.*PLAIN.*mTLS/)
})

test.each<[string, Record<string, string>]>([
  ['sasl.enabled.mechanisms: found GSSAPI', { 'sasl.enabled.mechanisms': 'GSSAPI' }],
  [
    'without listener.name.in.scram-sha-512.sasl.jaas.config',
    { 'sasl.enabled.mechanisms': 'SCRAM-SHA-512' },
  ],
  [`${JAAS}: the semicolon`, { [JAAS]: 'PlainLoginModule required user_a=canary' }],
  [`${JAAS}: Highwater runs no Java`, { [JAAS]: 'com.example.PlainLoginModule required;' }],
  [`${JAAS}: it has a placeholder`, { [JAAS]: 'PlainLoginModule required user_a="${env:A}";' }],
  ['has a placeholder', { [JAAS]: 'PlainLoginModule required user_a="${secrets:/run/users:a}";' }],
  ['Cannot fill in super.users', { 'config.providers': 'env', 'super.users': '${env:A}' }],
  [
    'sasl.server.callback.handler.class',
    { 'listener.name.in.plain.sasl.server.callback.handler.class': 'Ldap' },
  ],
  ['connections.max.reauth.ms', { 'listener.name.in.plain.connections.max.reauth.ms': 'hourly' }],
  ['principal.builder.class', { 'principal.builder.class': 'Own' }],
  [
    'without sasl.oauthbearer.jwks.endpoint.url',
    {
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'listener.name.in.oauthbearer.sasl.jaas.config': 'OAuthBearerLoginModule required;',
    },
  ],
  ['sasl.mechanism.controller.protocol: found GSSAPI', CONTROLLER],
  [
    'not in sasl.enabled.mechanisms',
    { ...CONTROLLER, 'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-512' },
  ],
  [
    'in listener.name.controller.plain.sasl.jaas.config',
    { ...CONTROLLER, 'sasl.mechanism.controller.protocol': 'PLAIN' },
  ],
])('the start is refused: %s', async (text, settings) => {
  const message = await start(settings).catch(String)
  expect(message).toContain(text)
  expect(message).not.toContain('canary')
})

test('a node without SASL ignores broken SASL keys, and tells a SASL client so', () =>
  Scene.play(
    {
      'listener.security.protocol.map': 'IN:PLAINTEXT',
      'config.providers': 'env',
      [JAAS]: '${env:A}',
      'principal.builder.class': 'Own',
    },
    async (scene) => {
      await expect(scene.connect()).rejects.toThrow('does not use SASL')
    },
  ))
