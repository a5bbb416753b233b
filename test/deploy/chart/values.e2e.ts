/** What the chart makes of values: refusals, and the parts that no pod shows. */
import assert from 'node:assert/strict'
import { beforeAll, test } from 'vitest'

import { ControlPlane, installKubernetes } from './control-plane.ts'
import { BASE_VALUES } from './release.ts'

const OUTSIDE = { name: 'OUTSIDE', port: 9095, protocol: 'PLAINTEXT', advertised: 'k{id}:9095' }
const REGISTRY = { schemaRegistry: { enabled: true } }
const WRONG: readonly (readonly [object, RegExp])[] = [
  [{ image: { repository: '' } }, /without image\.repository/],
  [{ replica: 5 }, /'replica' not allowed/],
  [{ voters: 2 }, /voters.*must be one of 1, 3, 5/],
  [{ replicas: 2 }, /Cannot run 3 voters in 2 replicas/],
  [{ settings: { 'node.id': 7 } }, /Cannot set node\.id: the chart decides it/],
  [{ settings: { 'log.flush.interval.ms': 2 ** 63 } }, /put it in quotes/],
  [{ clientProtocol: 'SASL_SSL' }, /without tls\.secret/],
  [{ extraListeners: [{ ...OUTSIDE, port: 9094 }] }, /another one has that name or port/],
  [{ extraListeners: [{ ...OUTSIDE, advertised: 'k:9095' }] }, /put \{id\} into it/],
  [{ restore: { archive: 'a', point: 'p' } }, /Cannot restore without .*restoredClusterId/],
  [{ settings: { 'schema.registry.listener': ':8081' } }, /chart decides it.*schemaRegistry/],
  [{ ...REGISTRY, clientProtocol: 'SASL_PLAINTEXT' }, /a login needs HTTPS/],
  [{ ...REGISTRY, extraListeners: [{ ...OUTSIDE, port: 8081 }] }, /has that name or port/],
]

/** Helm renders a chart without a server, so none is started. */
let plane: ControlPlane

beforeAll(async () => {
  plane = new ControlPlane(await installKubernetes())
})

test('chart: refuses wrong values, and says why', async () => {
  for (const [values, message] of WRONG) {
    const { code, stderr } = await plane.helm('template', 'kafka', { ...BASE_VALUES, ...values })
    assert.match(stderr, message)
    assert.equal(code, 1)
  }
})

test('chart: renders a PodMonitor and scrape annotations', async () => {
  const render = async (values: object): Promise<string> =>
    (await plane.helm('template', 'kafka', { ...BASE_VALUES, ...values })).stdout
  const podMonitor = { enabled: true, labels: { team: 'a' }, endpoint: { interval: '15s' } }
  const monitored = await render({ metrics: { annotations: true, podMonitor } })
  assert.match(
    monitored,
    /kind: PodMonitor[^]*team: a[^]*interval: 15s\s+path: \/metrics\s+port: http/,
  )
  assert.match(monitored, /prometheus\.io\/port: "9644"/)
  assert.doesNotMatch(await render({}), /PodMonitor|prometheus\.io/)
})

test('chart: has the schema registry only on request, and with TLS only as HTTPS', async () => {
  const render = async (values: object): Promise<string> =>
    (await plane.helm('template', 'kafka', { ...BASE_VALUES, ...values })).stdout
  assert.match(await render({}), /^(?![^]*(8081|SCHEMA_REGISTRY))[^]*kind: StatefulSet/)
  const secured = await render({ ...REGISTRY, tls: { secret: 'certificate' } })
  assert.match(secured, /name: schema-registry, port: 8081[^]*containerPort: 8081/)
  assert.match(secured, /HIGHWATER_SCHEMA_REGISTRY_LISTENER\s+value: "https:\/\/:8081"/)
  const settings = { 'schema.registry.allow.anonymous': true }
  const open = await render({ ...REGISTRY, clientProtocol: 'SASL_PLAINTEXT', settings })
  assert.match(open, /HIGHWATER_SCHEMA_REGISTRY_LISTENER\s+value: "http:\/\/:8081"/)
})

test('chart: renders a Job for each volume, and no node, during a restore', async () => {
  const { stdout } = await plane.helm('template', 'kafka', {
    ...BASE_VALUES,
    backup: { url: 's3://bucket/kafka', secret: 'store' },
    restoredClusterId: 'restored-5f0c2a9Yw3kLQ',
    restore: { archive: 'old', point: '1-5f0c2a9e.7', options: ['--suspend-retention'] },
  })
  assert.match(stdout, /kind: StatefulSet[^]*replicas: 0[^]*highwater\/clusterId: "\w{22}"/)
  const jobs = stdout.split('\n---').filter((it) => it.includes('kind: Job'))
  assert.equal(jobs.length, 3)
  for (const [id, job] of jobs.entries()) {
    const words = Array.from(job.matchAll(/- "(.*)"/g), ([, word]) => word).join(' ')
    assert.equal(
      words,
      '--archive old --point 1-5f0c2a9e.7 --old-data keep --brokers 0,1,2 --suspend-retention',
    )
    assert.match(job, /CLUSTER_ID\s+value: "restored-5f0c2a9Yw3kLQ"/)
    assert.match(job, /HIGHWATER_BACKUP_S3_SECRET_ACCESS_KEY\s+valueFrom:\s+.*"name":"store"/)
    assert.ok(job.includes(`claimName: data-kafka-${id} `))
  }
})

test('chart: names no rack and leaves log.flush.before.ack at auto, so the nodes flush', async () => {
  for (const oneNodePerHost of [true, false]) {
    const { stdout } = await plane.helm('template', 'kafka', { ...BASE_VALUES, oneNodePerHost })
    assert.match(stdout, /kind: StatefulSet/)
    assert.doesNotMatch(stdout, /BROKER_RACK|FLUSH_BEFORE_ACK/)
  }
})

test('chart: gives the service account to the nodes and to each Job of a restore', async () => {
  const { stdout, stderr } = await plane.helm('template', 'kafka', {
    ...BASE_VALUES,
    serviceAccountName: 'backup',
    restoredClusterId: 'restored-5f0c2a9Yw3kLQ',
    restore: { archive: 'old', point: '1-5f0c2a9e.7' },
  })
  const account = /^ {6}serviceAccountName: "backup"\n {6}automountServiceAccountToken: false$/gm
  assert.equal(stdout.match(account)?.length, 4, stderr)
})
