/** @module-tag ci */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'

import { highwater } from '../harness/cli.ts'
import { connectTo } from '../harness/client.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { freePortRange, temporaryFolder } from '../harness/processes.ts'
import { issue, makeCa, storeFiles } from '../harness/tls/pki.ts'

const LOGIN =
  'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="secret"'

it('a node with TLS, SASL and an authorizer grows without further security settings', async () => {
  const ca = makeCa('test')
  const stores = storeFiles(issue(ca, 'CN=node'), ca)
  const secured = {
    ...longTimeouts,
    ...stores,
    'security.inter.broker.protocol': 'SASL_SSL',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.sasl_ssl.plain.sasl.jaas.config': `${LOGIN} user_admin="secret" user_alice="secret";`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
  }
  const config = join(temporaryFolder('client'), 'admin.properties')
  const client = {
    ...stores,
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': 'PLAIN',
    'sasl.jaas.config': `${LOGIN};`,
  }
  const lines = Object.entries(client).map((pair) => pair.join('='))
  writeFileSync(config, lines.join('\n'))
  const command = (port: number, ...args: string[]) =>
    highwater([...args, '-b', `127.0.0.1:${port}`, '--command-config', config, '--timeout', '60s'])

  const data = { 'log.dirs': temporaryFolder('first') }
  const alone = await startInProcess({ ...secured, ...data, listeners: 'SASL_SSL://127.0.0.1:0' })
  await command(alone.port('SASL_SSL'), 'topic', 'create', 'orders')
  const refused = await command(alone.port('SASL_SSL'), 'cluster', 'grow')
  await alone.stop()
  expect([refused.code, refused.stderr]).toEqual([2, expect.stringContaining('--join')])

  const port = await freePortRange(6)
  const members = [0, 2, 4].map((shift) => `127.0.0.1:${port + shift}`).join(',')
  for (const id of [1, 2, 3]) {
    const joining = { 'cluster.join': members, 'node.id': String(id), ...(id === 1 && data) }
    const node = await startInProcess({ ...secured, ...joining })
    onTestFinished(() => node.stop())
  }
  const alice = join(temporaryFolder('client'), 'alice.properties')
  writeFileSync(alice, lines.join('\n').replace('username="admin"', 'username="alice"'))
  const asAlice = ['-b', `127.0.0.1:${port}`, '--command-config', alice, '--timeout', '60s']
  const grow = (...args: string[]) => highwater(['cluster', 'grow', ...args, ...asAlice])
  const allow = async (operation: string, ...resource: string[]) => {
    const acl = ['--allow', 'User:alice', '--operation', operation, ...resource]
    expect(await command(port, 'acl', 'create', ...acl)).toMatchObject({ code: 0 })
  }
  for (const operation of ['describe', 'describe-configs'])
    await allow(operation, '--cluster', '--topic', '*')
  await expect.poll(async () => (await grow('--dry-run')).stdout).toContain('of orders')
  const { stdout: plan } = await grow('--dry-run')
  for (const [lacks = '', operation = '', ...resource] of [
    ['ALTER, ALTER_CONFIGS on the cluster', 'alter-configs', '--cluster'],
    ['ALTER on the cluster', 'alter', '--cluster'],
    ["ALTER_CONFIGS on topic 'orders'", 'alter-configs', '--topic', '*'],
  ]) {
    const refusal = `lacks ${lacks}. Nothing was changed`
    await expect.poll(async () => (await grow('--throttle', '50MB')).stderr).toContain(refusal)
    expect((await grow('--dry-run')).stdout).toBe(plan)
    await allow(operation, ...resource)
  }
  let last = refused
  await expect
    .poll(async () => (last = await grow('--throttle', '50MB')).stderr)
    .not.toContain('lacks')
  expect(last.stdout).toMatch(/copy 1 partitions .* of orders[^]*survives the loss of any one node/)
  expect(last.code).toBe(0)
  await expect(connectTo(port + 1), 'the controller wants TLS').rejects.toThrow(/./)
})
