import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeClock, nodeDisk, nodeIo, tlsOf } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { readClientTls, readServerTls, StoreReader } from '#kafka/security/tls'
import { createTopic } from '#client/admin'
import type { InProcessNode } from '../../harness/in-process-node.ts'
import { alertOn, breakOffEverywhere, clientHello, isAnswered } from '../../harness/tls/ping.ts'
import { EXPIRED, issue, makeCa, storeFiles } from '../../harness/tls/pki.ts'
import type { Identity } from '../../harness/tls/pki.ts'
import {
  admits,
  app,
  ca,
  connectWith,
  logs,
  open,
  otherCa,
  POLL,
  server,
  startSsl,
  stranger,
} from './nodes.fixture.ts'

const counted = (node: InProcessNode, result: string) =>
  node.metric('highwater_tls_handshakes_total', { result })
const openCount = (node: InProcessNode) =>
  node.metric('kafka_server_socketservermetrics_connection_count', {})
const failures = ({ log }: InProcessNode) => log.filter((line) => line.includes('handshake.failed'))
const openTcp = (node: InProcessNode) =>
  connect(node.port('SSL'), '127.0.0.1')
    .on('error', () => {})
    .resume()

test.each(['required', 'requested'])(
  'a client certificate of another CA is refused (%s)',
  async (clientAuth) => {
    const node = await startSsl({ 'ssl.client.auth': clientAuth })
    const expired = issue(ca, 'CN=app', EXPIRED)
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      expect(await admits(node, app, { maxVersion })).toBe(true)
      expect(await admits(node, stranger, { maxVersion })).toBe(false)
      expect(await admits(node, expired, { maxVersion })).toBe(false)
      expect(await admits(node, null, { maxVersion })).toBe(clientAuth === 'requested')
    }
    await expect
      .poll(() => counted(node, 'certificate'), POLL)
      .toBe(clientAuth === 'required' ? 6 : 4)
    expect(failures(node)).toEqual([expect.stringMatching(/127.0.0.1.*trust store/)])
  },
)

test.each([
  ['TLSv1.2', 'ECDHE-ECDSA-AES128-GCM-SHA256'],
  ['TLSv1.3', 'TLS_AES_128_GCM_SHA256'],
  ['TLSv1.3', 'TLS_AES_256_GCM_SHA384'],
  ['TLSv1.3', 'TLS_CHACHA20_POLY1305_SHA256'],
] as const)(
  'an alert tells a client why its certificate is refused, and so does the log (%s, %s)',
  async (maxVersion, ciphers) => {
    const node = await startSsl({ 'ssl.client.auth': 'required' })
    const alertFor = (who: Identity | null) => alertOn(open(node, who, { maxVersion, ciphers }))
    expect(await alertFor(issue(ca, 'CN=app', EXPIRED))).toBe('certificate expired')
    await logs(node, /the client's certificate has expired/)
    expect(await alertFor(stranger)).toBe('unknown ca')
    const missing = maxVersion === 'TLSv1.2' ? 'handshake failure' : 'certificate required'
    expect(await alertFor(null)).toBe(missing)
  },
)

test('handshakes that overlap each get their own verdict', async () => {
  const node = await startSsl({ 'ssl.client.auth': 'required' })
  const clients = [app, stranger, null, app, null, stranger, app]
  const admitted = await Promise.all(clients.map((who) => admits(node, who)))
  expect(admitted).toEqual(clients.map((who) => who === app))
  await expect.poll(() => counted(node, 'certificate'), POLL).toBe(4)
  expect([counted(node, 'ok'), counted(node, 'protocol')]).toEqual([3, 0])
})

test('a node that asks for certificates without a trust store does not start', async () => {
  const start = startSsl({ 'ssl.client.auth': 'required', 'ssl.truststore.location': '' })
  await expect(start).rejects.toThrow(/listener SSL.*set ssl.truststore.location/)
})

test('SASL_SSL warns that ssl.client.auth needs the prefix of the listener', async () => {
  const settings = {
    listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0',
    'inter.broker.listener.name': 'PLAINTEXT',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SASL_SSL',
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.ssl.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required user_app="secret";',
    'ssl.client.auth': 'required',
  }
  const ignoring = await startSsl(settings)
  await logs(ignoring, /Ignoring ssl.client.auth.*set listener.name.ssl.ssl.client.auth/)
  expect(await admits(ignoring)).toBe(true)
  const asking = await startSsl({ ...settings, 'listener.name.ssl.ssl.client.auth': 'required' })
  expect([await admits(asking), await admits(asking, app)]).toEqual([false, true])
  expect(asking.log.join()).not.toMatch(/Ignoring/)
})

test('a client at the wrong kind of port makes the log name security.protocol', async () => {
  const node = await startSsl({ listeners: 'SSL://127.0.0.1:0,PLAINTEXT://127.0.0.1:0' })
  expect(await isAnswered(openTcp(node))).toBe(false)
  await logs(node, /does not speak TLS; it needs security.protocol=SSL/)
  await expect(connectWith(node.port('PLAINTEXT'), storeFiles(app, ca))).rejects.toThrow(
    'security.protocol',
  )
  await logs(node, /Cannot serve TLS here.*security.protocol/)
})

test('a certificate gives the principal, and one that no rule matches is refused', async () => {
  const node = await startSsl({
    'ssl.client.auth': 'required',
    'listener.name.ssl.ssl.principal.mapping.rules': 'RULE:CN=(.*),O=shop/$1/U',
  })
  const client = await connectWith(node.port('SSL'), storeFiles(app, ca))
  await createTopic(client, { name: 't' })
  await logs(node, /User:APP/)
  expect(await admits(node, server)).toBe(false)
  expect(counted(node, 'principal')).toBe(1)
})

test("a trust store may hold a client's own certificate, as in Java", async () => {
  const expired = issue(ca, 'CN=old', EXPIRED)
  const stores = storeFiles(server, app, expired)
  const node = await startSsl({ 'ssl.client.auth': 'required', ...stores })
  const clients = [app, server, issue(ca, app.subject), issue(app, 'CN=child'), expired, null]
  const admitted = await Promise.all(clients.map((who) => admits(node, who)))
  expect(admitted).toEqual(clients.map((who) => who === app))
})

test('a trust store may hold an intermediate CA without its root, until that CA expires', async () => {
  const [team, otherTeam] = [makeCa('team', ca, { days: 1 }), makeCa('other team', ca)]
  const node = await startSsl({ 'ssl.client.auth': 'required', ...storeFiles(server, team) })
  const withChain = (who: Identity, ...chain: Identity[]): Identity => ({
    ...who,
    certificate: [who, ...chain].map(({ certificate }) => certificate).join(''),
  })
  const member = issue(team, 'CN=member')
  const trusted = [member, withChain(member, team), withChain(member, team, ca)]
  const others = [
    app,
    issue(team, 'CN=member', EXPIRED),
    issue(makeCa('team'), 'CN=member'),
    withChain(issue(otherTeam, 'CN=member'), otherTeam, ca),
    withChain(stranger, team),
  ]
  for (const who of trusted) expect(await admits(node, who)).toBe(true)
  for (const who of others) expect(await admits(node, who)).toBe(false)

  const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * 86_400_000)
  onTestFinished(() => now.mockRestore())
  expect(await admits(node, member)).toBe(false)
})

test('our client checks the host name unless told otherwise, and always checks the CA', async () => {
  const elsewhere = issue(ca, 'CN=node', { hosts: ['elsewhere.example'] })
  const port = (await startSsl(storeFiles(elsewhere, ca))).port('SSL')
  const anyName = { 'ssl.endpoint.identification.algorithm': '' }
  await expect(connectWith(port, { 'ssl.ca.pem': ca.certificate })).rejects.toThrow(
    'must name this host',
  )
  await expect(
    connectWith(port, { 'ssl.ca.pem': otherCa.certificate, ...anyName }),
  ).rejects.toThrow('its CA must be')
  await connectWith(port, { 'ssl.ca.pem': ca.certificate, ...anyName })
})

test("Java's suite names work, and suites that do not fit the key stop the start", async () => {
  const node = await startSsl({ 'ssl.cipher.suites': 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256' })
  const socket = open(node)
  expect(await isAnswered(socket)).toBe(true)
  expect(socket.getCipher().standardName).toBe('TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256')
  const start = startSsl({ 'ssl.cipher.suites': 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256' })
  await expect(start).rejects.toThrow('no handshake works')
})

test('TLS keys that protect no listener get a warning', async () => {
  const node = await startSsl({
    'listener.security.protocol.map': 'SSL:PLAINTEXT',
    'listener.name.SSL.ssl.client.auth': 'required',
  })
  await logs(node, /Ignoring listener.name.SSL.ssl.client.auth: wanted the name of a listener/)
  await logs(node, /Ignoring .*ssl.keystore.location.*no listener uses SSL/)
})

test('a renegotiation closes the connection and is counted', async () => {
  const node = await startSsl()
  const socket = open(node, null, { maxVersion: 'TLSv1.2' })
  expect(await isAnswered(socket)).toBe(true)
  socket.renegotiate({}, () => {})
  await logs(node, /renegotiation/)
  await expect.poll(() => openCount(node), POLL).toBe(0)
  expect(counted(node, 'protocol')).toBe(1)
})

test('unfinished handshakes count as connections and end after 10 s; silent ones are not logged', async () => {
  const deadlines = new Set<() => void>()
  const after: Clock['after'] = (delayMs, callback) => {
    if (delayMs !== 10_000) return nodeClock.after(delayMs, callback)
    deadlines.add(callback)
    return { cancel: () => deadlines.delete(callback) }
  }
  const node = await startSsl({ 'listener.name.ssl.max.connections': '3' }, { ...nodeClock, after })
  const [leaving, , halfOpen] = [openTcp(node), openTcp(node), openTcp(node)]
  halfOpen.write(await clientHello())
  await once(halfOpen, 'data')
  await expect.poll(() => openCount(node), POLL).toBe(3)
  expect(await admits(node)).toBe(false)
  leaving.end()
  await expect.poll(() => openCount(node), POLL).toBe(2)
  for (const expire of Array.from(deadlines)) expire()
  await once(halfOpen, 'close')
  expect([openCount(node), counted(node, 'timeout'), counted(node, 'protocol')]).toEqual([0, 1, 0])
  expect(failures(node)).toEqual([expect.stringContaining('more than 10000 ms')])

  // A client that leaves in the middle of its handshake frees its place before the deadline.
  openTcp(node).end(await clientHello())
  await expect.poll(() => counted(node, 'protocol'), POLL).toBe(1)
  expect(await admits(node)).toBe(true)
})

test(
  'clients that break off at any step of TLS leave no connection behind',
  { tags: 'ci' },
  async () => {
    const node = await startSsl({ 'ssl.client.auth': 'requested' })
    await breakOffEverywhere(node.port('SSL'), ca.certificate, [app, stranger])
    await expect.poll(() => openCount(node), POLL).toBe(0)
    expect(counted(node, 'protocol')).toBeGreaterThan(0)
    expect(await admits(node, app)).toBe(true)
  },
)

test('large and small writes arrive whole through the shared receive buffer, despite pauses', async () => {
  const network = tlsOf(nodeIo().network)
  const settings = storeFiles(server, ca)
  const read = [(key: string) => settings[key], new StoreReader(nodeDisk)] as const
  const memories = new Set<ArrayBufferLike>()
  const echo = await network.listen({ host: '127.0.0.1', port: 0 }, (peer) =>
    peer.watch({
      onHello: () => peer.handshake(readServerTls(...read)),
      onFailure() {},
      onViolation() {},
      onSecure: (connection) =>
        connection.onData((chunk) => {
          memories.add(chunk.buffer)
          connection.write([Buffer.from(chunk)])
          connection.pause()
          setImmediate(() => connection.resume())
        }),
    }),
  )
  onTestFinished(() => echo.close())
  const roundTrip = async (): Promise<boolean> => {
    const client = await network.connect({ ...echo, timeoutMs: 30_000 }, readClientTls(...read))
    const sizes = [1, 900_000, 7, ...Array<number>(9).fill(60_000), 70_000, 3]
    const parts = sizes.map((size) => randomBytes(size))
    const sent = Buffer.concat(parts)
    const received = Buffer.alloc(sent.length)
    let end = 0
    client.onData((chunk) => {
      memories.add(chunk.buffer)
      end += chunk.copy(received, end)
      if (end === sent.length) client.end()
    })
    client.write(parts)
    const error = await new Promise((resolve) => client.onClose(resolve))
    return error === null && received.equals(sent)
  }
  expect(await Promise.all([roundTrip(), roundTrip(), roundTrip()])).toEqual([true, true, true])
  expect(memories.size).toBe(1)
})
