/** A Connect worker in distributed mode copies a growing file into a topic, exactly once (KIP-618). */
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect } from '../../clients/records.ts'
import type { Settings } from '../../harness/broker.ts'
import { freePorts, temporaryFolder } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import type { Cluster } from '../cluster/nodes.ts'
import type { Tools } from '../tools/tools.ts'
import { startApplication } from './applications.ts'
import { endOf, expectExactly, growth, killEachNode, readCommitted } from './common.ts'

const CLASS = 'org.apache.kafka.connect.cli.ConnectDistributed'
const TOPIC = 'lines'
const WORKER: Settings = {
  'group.id': 'connect',
  'exactly.once.source.support': 'enabled',
  'config.storage.topic': 'connect-configs',
  'offset.storage.topic': 'connect-offsets',
  'status.storage.topic': 'connect-status',
  'key.converter': 'org.apache.kafka.connect.storage.StringConverter',
  'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
  'plugin.discovery': 'service_load',
  'scheduled.rebalance.max.delay.ms': '0',
}

export async function checkConnect(tools: Tools, cluster: Cluster): Promise<string> {
  await tools.createTopic(TOPIC)
  const url = `http://127.0.0.1:${(await freePorts(1))[0]}`
  const settings = { ...WORKER, 'bootstrap.servers': tools.bootstrap, listeners: url }
  let worker = await startApplication(CLASS, settings)
  const file = join(temporaryFolder('connect'), 'source.txt')
  const written: string[] = []
  const writer = setInterval(() => {
    written.push(`line ${written.length}`)
    appendFileSync(file, `${written.at(-1)}\n`)
  }, 10)
  const progress = (): Promise<void> => growth('copied lines', 200, () => endOf(tools, TOPIC))
  try {
    await eventually('the connector', () => createConnector(url, file), 240_000)
    await killEachNode(tools, cluster, progress)
    worker.kill('SIGKILL')
    await worker.ended
    worker = await startApplication(CLASS, settings)
    await progress()
    clearInterval(writer)
    // Waits until the worker has copied everything.
    await readCommitted(tools, TOPIC, written.length)
  } catch (error) {
    throw new Error(`the worker ${worker.lastWords()}`, { cause: error })
  } finally {
    clearInterval(writer)
    await worker.stop()
  }
  await expectExactly(tools, TOPIC, written)
  return `${written.length} lines`
}

async function createConnector(url: string, file: string): Promise<true> {
  const response = await fetch(`${url}/connectors/file/config`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({
      'connector.class': 'FileStreamSource',
      'exactly.once.support': 'required',
      // A transaction is then open almost all the time, so the kills hit one.
      'transaction.boundary': 'interval',
      'transaction.boundary.interval.ms': '1500',
      file,
      topic: TOPIC,
    }),
  })
  expect('the worker accepts the connector', response.ok, await response.text())
  return true
}
