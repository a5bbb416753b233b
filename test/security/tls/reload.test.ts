/** @module-tag ci */
import { X509Certificate } from 'node:crypto'
import { renameSync, rmSync, symlinkSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { createTopic } from '#client/admin'
import type { Settings } from '../../harness/broker.ts'
import { startInProcess } from '../../harness/in-process-node.ts'
import type { InProcessNode } from '../../harness/in-process-node.ts'
import { longTimeouts } from '../../harness/long-timeouts.ts'
import { freePorts, temporaryFolder } from '../../harness/processes.ts'
import { isAnswered } from '../../harness/tls/ping.ts'
import { EXPIRED, issue, storeFiles } from '../../harness/tls/pki.ts'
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

const KEY_STORE = 'ssl.keystore.location'
const TRUST_STORE = 'ssl.truststore.location'
const BROKER = { resourceType: 4, resourceName: '1' }

/** Replaces a store as Kubernetes does: by renaming a symbolic link over it. */
function replace(key: string, stores: Settings, next: Settings): void {
  symlinkSync(`${next[key]}`, `${stores[key]}.new`)
  renameSync(`${stores[key]}.new`, `${stores[key]}`)
}

async function presents(node: InProcessNode, { certificate }: Identity): Promise<boolean> {
  const socket = open(node, app)
  await isAnswered(socket)
  return socket.getPeerCertificate().raw.equals(new X509Certificate(certificate).raw)
}

/** Changes the dynamic configuration of broker 1, and returns the error message. */
async function alter(node: InProcessNode, values: Settings, prefix = 'listener.name.ssl.') {
  const client = await connectWith(node.port('SSL'), storeFiles(app, ca))
  const configs = Object.entries(values).map(([key, value]) => ({
    name: prefix + key,
    configOperation: 0,
    value,
  }))
  const { responses } = await client.send(
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
    { resources: [{ ...BROKER, configs }], validateOnly: false },
  )
  return responses[0]?.errorMessage
}

test('an expired certificate is replaced through a symbolic link', async () => {
  const stores = storeFiles(issue(ca, 'CN=node', EXPIRED), ca)
  const node = await startSsl(stores)
  const expiry = () =>
    node.metric('highwater_tls_certificate_expiry_timestamp_seconds', { subject: 'CN=node' })
  expect(await admits(node)).toBe(false)
  expect(expiry()).toBeLessThan(Date.now() / 1000)
  replace(KEY_STORE, stores, storeFiles(server, ca))
  await logs(node, /tls.reloaded/)
  expect(await presents(node, server)).toBe(true)
  expect(expiry()).toBeGreaterThan(Date.now() / 1000)
})

test.each(['TLSv1.2', 'TLSv1.3'] as const)(
  'a session cannot be resumed after its CA is removed (%s)',
  async (maxVersion) => {
    const stores = storeFiles(server, ca, otherCa)
    const node = await startSsl({ ...stores, 'ssl.client.auth': 'required' })
    const first = open(node, stranger, { maxVersion })
    expect(await isAnswered(first)).toBe(true)
    const session = first.getSession() as Buffer
    replace(TRUST_STORE, stores, storeFiles(server, ca))
    await logs(node, /tls.reloaded/)
    expect(await admits(node, stranger, { maxVersion, session })).toBe(false)
    expect(await isAnswered(first), 'an open connection stays').toBe(true)
  },
)

test('a bad new key store is refused with one warning, and the old one stays', async () => {
  const stores = storeFiles(server, ca)
  const node = await startSsl(stores)
  const bad: [Identity, RegExp][] = [
    [{ ...server, key: app.key }, /no certificate belongs to the private key/],
    [{ ...server, certificate: server.certificate.slice(0, 200) }, /no END line/],
    [app, /ssl.allow.dn.changes/],
    [issue(ca, 'CN=node', { hosts: ['localhost'] }), /127.0.0.1 .see ssl.allow.san.changes/],
    [issue(ca, 'CN=node', EXPIRED), /is valid only from/],
  ]
  for (const [identity, reason] of bad) {
    replace(KEY_STORE, stores, storeFiles(identity, ca))
    await logs(node, reason)
    expect(await presents(node, server)).toBe(true)
  }
  expect(node.log.filter((line) => line.includes('tls.reload'))).toHaveLength(bad.length)
  expect(node.metric('highwater_tls_reload_refused', {})).toBe(1)
})

test('dynamic TLS settings are checked first, hide their secrets, and apply after a restart', async () => {
  const settings = { 'log.dirs': temporaryFolder('tls') }
  const node = await startSsl({ ...settings, 'ssl.allow.dn.changes': 'true' })
  expect(await alter(node, { [KEY_STORE]: 'missing.pem' })).toMatch(/missing.pem/)
  expect(await alter(node, { [TRUST_STORE]: '' })).toMatch(/needs a restart/)
  expect(await alter(node, { 'ssl.client.auth': 'none' }, '')).toMatch(/wanted listener.name/)
  const inline = { 'ssl.keystore.key': app.key, 'ssl.keystore.certificate.chain': app.certificate }
  expect(await alter(node, { ...inline, [KEY_STORE]: '', 'ssl.client.auth': 'required' })).toBe(
    null,
  )
  await logs(node, /tls.reloaded/)
  await node.stop()

  const again = await startSsl(settings)
  expect([await admits(again), await presents(again, app)]).toEqual([false, true])
  const client = await connectWith(again.port('SSL'), storeFiles(app, ca))
  const { results } = await client.send(DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: [{ ...BROKER, configurationKeys: null }],
    includeSynonyms: true,
  })
  const row = results[0]?.configs.find(({ name }) => name === 'listener.name.ssl.ssl.keystore.key')
  expect(row).toMatchObject({ value: null, isSensitive: true })
  expect(JSON.stringify([results, node.log, again.log])).not.toContain('PRIVATE KEY')
})

test('a node whose dynamic trust store is gone does not fall back on the old one', async () => {
  const settings = { 'log.dirs': temporaryFolder('tls') }
  const node = await startSsl(settings)
  const stores = storeFiles(server, ca)
  expect(await alter(node, stores)).toBe(null)
  await node.stop()
  rmSync(`${stores[TRUST_STORE]}`)
  await expect(startSsl(settings)).rejects.toThrow(/dynamic values.*ssl.truststore.location/)
})

test(
  'nodes format, elect, forward and replicate over mutual TLS, and keep trusting each other',
  { tags: 'ci' },
  async () => {
    const ports = await freePorts(2)
    const start = async (id: number, stores: Settings) => {
      const settings = {
        ...longTimeouts,
        'node.id': `${id}`,
        'process.roles': 'broker,controller',
        listeners: `SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:${ports[id - 1]}`,
        'listener.security.protocol.map': 'SSL:SSL,CONTROLLER:SSL',
        'inter.broker.listener.name': 'SSL',
        'controller.listener.names': 'CONTROLLER',
        'controller.quorum.voters': ports.map((port, i) => `${i + 1}@127.0.0.1:${port}`).join(),
        'controlled.shutdown.enable': 'false',
        'min.insync.replicas': '2',
        'ssl.client.auth': 'required',
      }
      const node = await startInProcess(
        { ...settings, ...stores },
        { clusterId: 'MkU3OEVBNTcwNTJENDM2Qg' },
      )
      onTestFinished(() => node.stop())
      return node
    }
    await expect(start(1, storeFiles(stranger, ca))).rejects.toThrow('refuses its own key store')
    const stores = storeFiles(server, ca)
    const [first, second] = await Promise.all([start(1, stores), start(2, stores)])

    const client = await connectWith(first.port('SSL'), storeFiles(app, ca))
    await createTopic(client, { name: 't', assignments: [[1, 2]] })
    const records = buildBatch(
      [{ key: null, value: Buffer.alloc(500_000), timestampMs: Date.now() }],
      {},
    )
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
    const produce = async () => {
      const { responses } = await client.send(
        ProduceRequest,
        ProduceResponse,
        { acks: -1, timeoutMs: 20_000, topicData },
        { version: 9 },
      )
      return responses[0]?.partitionResponses[0]?.errorCode
    }
    await expect.poll(produce, POLL).toBe(0)

    const renewed = issue(otherCa, 'CN=node')
    expect(await alter(first, storeFiles(renewed, otherCa))).toMatch(/first trust both/)
    expect(await alter(first, storeFiles(server, ca, otherCa))).toBe(null)
    await logs(first, /tls.reloaded/)
    expect(await alter(first, storeFiles(renewed, ca, otherCa))).toBe(null)
    expect([...first.log, ...second.log].join()).not.toMatch(
      /does not speak TLS|tls.connect.failed/,
    )
  },
)
