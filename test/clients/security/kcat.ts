/** kcat's consumer stays open. Its producer buffers stdin, so each record gets a new one. */
import { globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { Child, runOk, temporaryFolder } from '../../harness/processes.ts'
import { expect } from '../records.ts'
import { PARTITIONS, WAIT_MS, type SecuredClient } from './client.ts'

/**
 * Debian builds librdkafka without OIDC, so its kcat cannot get a signed token. For OAUTHBEARER,
 * kcat runs on the librdkafka inside the confluent-kafka wheel that `python` uses.
 */
export function securedKcat(python: string): SecuredClient {
  const folder = temporaryFolder('kcat')
  const [withOidc] = globSync(join(python, '../../lib/*/site-packages/*.libs/librdkafka*'))
  const consumers: Child[] = []
  return {
    open(topic, { librdkafka }) {
      const file = join(folder, topic)
      const lines = Object.entries(librdkafka).map(([key, value]) => `${key}=${value}\n`)
      writeFileSync(file, lines.join(''))
      const env = librdkafka['sasl.mechanism'] === 'OAUTHBEARER' ? { LD_PRELOAD: withOidc } : {}
      const args = ['-F', file, '-u', '-X', 'auto.offset.reset=earliest', '-G', topic, topic]
      const consumer = new Child('kcat', args, { env })
      consumers.push(consumer)
      let taken = 0
      return async (value) => {
        const produce = ['-F', file, '-P', '-t', topic, '-p']
        const options = { env, stdin: `${value}\n` }
        await Promise.all(PARTITIONS.map((it) => runOk('kcat', [...produce, String(it)], options)))
        await consumer.waitForOutput(new RegExp(`(${value}\n){${PARTITIONS.length}}`), WAIT_MS)
        expect('kcat reports no error', !/ERROR|FAIL/.test(consumer.stderr), consumer.stderr)
        const values = consumer.stdout.trim().split('\n').slice(taken)
        taken += values.length
        return values
      }
    },
    close: () => Promise.all(consumers.map((consumer) => consumer.stop())),
  }
}
