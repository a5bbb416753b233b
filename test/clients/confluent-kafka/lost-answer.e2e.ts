/** After an abort, librdkafka reuses the sequence numbers of a batch that got no answer. */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import type { Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'

import { HighwaterNode } from '../../harness/highwater.ts'
import { required } from '../../harness/install.ts'
import { freePorts, runOk } from '../../harness/processes.ts'
import { fewCoordinators } from '../../harness/transactions.ts'
import { installConfluentKafka } from '../install.ts'

const UNANSWERED = 'two-unanswered'

/**
 * Forwards a client's connection to the node. Closes it instead of passing on the answer to a
 * request with {@link UNANSWERED}.
 */
function forward(client: Socket, port: number): void {
  const node = connect(port, '127.0.0.1')
  let losesAnswer = false
  client.on('data', (bytes: Buffer) => {
    losesAnswer ||= bytes.includes(UNANSWERED)
    node.write(bytes)
  })
  node.on('data', (bytes: Buffer) => {
    if (losesAnswer) node.destroy()
    else client.write(bytes)
  })
  for (const socket of [client, node]) socket.on('error', () => {})
  client.on('close', () => node.destroy())
  node.on('close', () => client.destroy())
}

test('librdkafka loses no committed record after it has aborted an unanswered one', async () => {
  const [python = ''] = await required(installConfluentKafka())
  const [port] = await freePorts(1)
  const bootstrap = `127.0.0.1:${port}`
  const settings = { ...fewCoordinators, 'advertised.listeners': `PLAINTEXT://${bootstrap}` }
  const node = await HighwaterNode.create({ settings })
  const nodePort = Number(node.bootstrap.split(':')[1])
  const link = createServer((client) => forward(client, nodePort))
  onTestFinished(() => void link.close())
  await once(link.listen(port, '127.0.0.1'), 'listening')
  await node.start()
  onTestFinished(() => node.stop())

  const script = 'test/clients/confluent-kafka/lost_answer.py'
  const { stdout } = await runOk(python, [script, bootstrap, 'lost-answer'], { timeoutMs: 300_000 })
  expect(JSON.parse(stdout)).toEqual({
    values: ['one', 'three', 'four'],
    errors: ['UNKNOWN_PRODUCER_ID'],
  })
})
