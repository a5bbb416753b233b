import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { nodeIo } from '#foundation/io'
import { IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { readBootstrapRecords } from '#broker/quorum'
import { saslOf } from '../../sim/security/users.ts'
import { highwater } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { temporaryFolder } from '../harness/processes.ts'

async function outputOf(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await highwater(args)
  expect(code, stderr).toBe(0)
  return stdout + stderr
}

test('a user from format logs in, and format, the log and dump show no secret', async () => {
  const io = nodeIo()
  const folder = temporaryFolder('scram')
  const data = join(folder, 'data')
  const formatted = await outputOf(
    'format',
    '-t',
    'cluster',
    '--set',
    `log.dirs=${data}`,
    '--add-scram',
    'SCRAM-SHA-512=[name=ada,password=canary]',
  )
  writeFileSync(join(folder, 'jaas'), 'ScramLoginModule required;')
  const node = await startInProcess({
    'log.dirs': data,
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'config.providers': 'dir',
    'config.providers.dir.class': 'org.apache.kafka.common.config.provider.DirectoryConfigProvider',
    'listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config': `\${dir:${folder}:jaas}`,
  })
  try {
    const security = { tls: null, sasl: saslOf(io, 'SCRAM-SHA-512', 'ada', 'canary') }
    const client = await NodeConnection.connect({
      ...io,
      host: '127.0.0.1',
      port: node.port('SASL_PLAINTEXT'),
      clientId: '',
      timeoutMs: 30_000,
      security,
    })
    const configs = ['listener.name.a.plain.sasl.jaas.config', 'plugin.token'].map((name) => ({
      name,
      configOperation: 0,
      value: 'canary',
    }))
    const resources = [{ resourceType: 4, resourceName: '1', configs }]
    await client.send(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, {
      resources,
      validateOnly: false,
    })
  } finally {
    await node.stop()
  }

  const segment = join(data, '__cluster_metadata-0', `${'0'.repeat(20)}.log`)
  expect(readFileSync(segment).includes('canary')).toBe(true)
  const dumped = await outputOf('dump', '-r', segment, join(data, 'bootstrap.checkpoint'))
  expect(dumped.match(/userScramCredential|plugin\.token/g)).toHaveLength(3)
  const keys = readBootstrapRecords(io.disk, data).flatMap(({ type, value }) =>
    type === 'userScramCredential' ? [value.storedKey, value.serverKey] : [],
  )
  for (const secret of [
    'canary',
    ...keys.flatMap((key) => [key.toString('base64'), key.toString('hex')]),
  ]) {
    expect(formatted + dumped + node.log.join()).not.toContain(secret)
  }
})
