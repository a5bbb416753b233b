/** What an operator does with the chart: install, upgrade, scale, secure. */
import assert from 'node:assert/strict'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'

import { alterConfigs, describeConfigs } from '#client/admin'
import type { TestClient } from '../../harness/client.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { issue, makeCa, storeFiles } from '../../harness/tls/pki.ts'
import { CHART, CORE } from './control-plane.ts'
import { Load } from './load.ts'
import { Release } from './release.ts'
import type { Kubernetes } from './release.ts'

export const VOTERS = [0, 1, 2]
/** Each voter is the preferred leader of one. */
export const TOPICS = VOTERS.map((id) => `orders-${id}`)

const BACKLOG_BYTES = 3_000_000
/** With this, catching up on three backlogs takes seconds, however fast the machine is. */
const CATCH_UP_BYTES_PER_SECOND = 3_000_000

export async function installBeforeNamesResolve(release: Release): Promise<void> {
  const { kubelet } = release.kubernetes
  kubelet.isDnsFrozen = true
  await release.helm('install', {})
  for (const id of VOTERS) {
    const ask = (probe: 'startupProbe' | 'livenessProbe' | 'readinessProbe') =>
      kubelet.probe(release.pod(id), release.pod(id).pod.spec.containers[0][probe])
    await release.until(`pod ${id}`, async () => (await ask('startupProbe')).startsWith('200'))
    assert.match(await ask('livenessProbe'), /^200/)
    assert.match(await ask('readinessProbe'), /^503 .*"not in sync".*does not answer/)
  }
  kubelet.isDnsFrozen = false
  await release.whenRolledOut()
  assert.deepEqual(
    VOTERS.map((id) => release.pod(id).processes.length),
    [1, 1, 1],
  )
  await release.withClient(async (client) => {
    for (const [id, topic] of TOPICS.entries()) {
      await client.createTopic(topic, { assignments: [VOTERS.map((it) => (id + it) % 3)] })
      await client.alterTopic(topic, 'follower.replication.throttled.replicas', '*')
    }
  })
}

/** Returns how often each answer came. */
export async function rollUnderLoad(release: Release): Promise<string> {
  const clusterId = await clusterIdOf(release)
  const before = VOTERS.map((id) => release.pod(id))
  const text = 'a $(POD_NAME) $$ "b"\\'
  const settings = { 'log.retention.bytes': 10_000_000_000, 'sasl.kerberos.service.name': text }
  const load = await upgradeWithBacklog(release, { settings })
  assert.equal(load.refusedCount, 0, load.summary)

  for (const { processes } of before) {
    assert.deepEqual(await Promise.all(processes.map(async (it) => (await it.ended).code)), [0])
  }
  const env = await release.kubernetes.runtime.environment(release.pod(0).pod)
  assert.equal(env.get('HIGHWATER_SASL_KERBEROS_SERVICE_NAME'), text)
  assert.equal(env.get('CLUSTER_ID'), clusterId)
  const values = await release.withClient((it) =>
    describeConfigs(it, { kind: 'broker', name: '0' }),
  )
  assert.equal(values.find(({ name }) => name === 'log.retention.bytes')?.value, '10000000000')
  return load.summary
}

/** Shows that {@link rollUnderLoad} can fail. Returns how often each answer came. */
export async function rollWithWrongProbe(release: Release): Promise<string> {
  const chart = temporaryFolder('chart')
  cpSync(CHART, chart, { recursive: true })
  const template = join(chart, 'templates', 'statefulset.yaml')
  const text = readFileSync(template, 'utf8')
  writeFileSync(template, text.replace('path: /health/in-sync', 'path: /health/ready'))
  const load = await upgradeWithBacklog(release, {}, chart)
  await release.helm('upgrade', {})
  await release.whenRolledOut()
  assert.notEqual(load.refusedCount, 0)
  return load.summary
}

function upgradeWithBacklog(release: Release, changes: object, chart?: string): Promise<Load> {
  const { kubelet } = release.kubernetes
  return release.withClient(async (client) => {
    await throttle(client, String(CATCH_UP_BYTES_PER_SECOND))
    const load = new Load(client, TOPICS)
    kubelet.beforeStart = () => load.addBacklog(BACKLOG_BYTES)
    try {
      await load.whenWriting()
      await release.helm('upgrade', changes, chart)
      await release.whenRolledOut()
      await load.whenWriting()
    } finally {
      kubelet.beforeStart = () => Promise.resolve()
      await load.stop()
    }
    await throttle(client, null)
    await release.whenHealthy()
    await load.checkNothingIsLost()
    return load
  })
}

async function throttle(client: TestClient, value: string | null): Promise<void> {
  const change = { name: 'follower.replication.throttled.rate', value }
  await alterConfigs(client, { kind: 'broker', name: '' }, [change], false)
}

async function clusterIdOf(release: Release): Promise<string | null> {
  return (await release.withClient((client) => client.metadata([]))).clusterId
}

export async function refusesFixedValues({ kubernetes, name, values }: Release): Promise<void> {
  const changes = [
    [{ voters: 1 }, /Cannot change voters from 3 to 1/],
    [{ clusterId: 'other' }, /Cannot change clusterId from \w{22} to other/],
  ] as const
  for (const [change, message] of changes) {
    const { stderr } = await kubernetes.plane.helm('upgrade', name, { ...values, ...change })
    assert.match(stderr, message)
  }
}

/** The new node is formatted with the cluster id of this upgrade, so it joins only if that is the old one. */
export async function scaleUp(release: Release): Promise<void> {
  const before = VOTERS.map((id) => release.pod(id))
  await release.helm('upgrade', { replicas: 4 })
  await release.whenRolledOut()
  assert.ok(
    VOTERS.every((id) => release.pod(id) === before[id]),
    'No voter was restarted',
  )
  const quorum = await release.highwater(['quorum', 'describe'])
  assert.match(quorum, /^ *3 +observer/m)
}

export async function scaleDown(release: Release): Promise<void> {
  await release.withClient(async (client) => {
    await client.createTopic('moved', { assignments: [[3]] })
    await client.mustWrite('moved', 'kept')
  })
  await release.highwater(['broker', 'decommission', '3'])
  await release.helm('upgrade', { replicas: 3 })
  await release.whenRolledOut()
  await release.highwater(['broker', 'decommission', '3'])
  await release.whenHealthy()
  assert.deepEqual(await release.withClient((client) => client.read('moved')), ['kept'])
}

export async function installSingleNode(kubernetes: Kubernetes): Promise<void> {
  const release = new Release(kubernetes, 'single')
  await release.helm('install', { replicas: 1, voters: 1 })
  await release.whenRolledOut()
  await release.withClient(async (client) => {
    await client.createTopic('orders')
    await client.mustWrite('orders', 'alone')
  })
  await release.helm('upgrade', { replicas: 0 })
  await release.whenRolledOut()
}

export async function installWithTls(kubernetes: Kubernetes): Promise<void> {
  const release = new Release(kubernetes, 'secured')
  const ca = makeCa('shop')
  const { key, certificate } = issue(ca, 'CN=node', {
    hosts: [release.hostOf(0).replace(/^[^.]+/, '*')],
  })
  const secrets = {
    certificate: { 'tls-combined.pem': key + certificate, 'ca.crt': ca.certificate },
    users: { super: 'User:CN=node;User:CN=admin' },
  }
  for (const [name, stringData] of Object.entries(secrets)) {
    await kubernetes.plane.call('POST', `${CORE}/secrets`, { metadata: { name }, stringData })
  }
  const advertised = `${release.hostOf('{id}')}:9095`
  await release.helm('install', {
    tls: { secret: 'certificate', http: true },
    extraListeners: [{ name: 'OUTSIDE', port: 9095, protocol: 'SSL', advertised }],
    settings: {
      'ssl.client.auth': 'required',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    },
    secretSettings: { 'super.users': { name: 'users', key: 'super' } },
    podSecurityContext: { runAsUser: 54_321, fsGroup: 12_345 },
    schemaRegistry: { enabled: true },
    oneNodePerHost: false,
    tolerations: [{ key: 'dedicated', operator: 'Exists' }],
  })
  await release.whenRolledOut()

  const login = join(temporaryFolder('login'), 'admin.properties')
  const settings = { 'security.protocol': 'SSL', ...storeFiles(issue(ca, 'CN=admin'), ca) }
  writeFileSync(
    login,
    Object.entries(settings)
      .map((pair) => pair.join('='))
      .join('\n'),
  )
  await release.highwater(['topic', 'create', 'orders', '--command-config', login])
  const health = ['cluster', 'health', '--nodes', '3', '--wait', '240s']
  await release.highwater([...health, '--command-config', login], 9095)

  const statusFor = (user: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const identity = issue(ca, user)
      const tls = { ca: ca.certificate, key: identity.key, cert: identity.certificate }
      const url = `https://${release.hostOf(1)}:8081/subjects/orders-value/versions`
      get(url, tls, (response) => resolve(response.resume().statusCode)).on('error', reject)
    })
  assert.deepEqual([await statusFor('CN=admin'), await statusFor('CN=guest')], [404, 403])
}
