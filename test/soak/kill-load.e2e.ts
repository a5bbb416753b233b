/** The soaks' own check: which acknowledgements it accepts. A proxy alters the node's answers. */
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import type { Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'

import * as kafka from '#kafka/protocol'
import { FrameReader } from '#kafka/rpc'
import { installConfluentKafka } from '../clients/install.ts'
import { firstSeed as seed } from '../harness/depth.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { required } from '../harness/install.ts'
import { freePorts } from '../harness/processes.ts'
import { Load } from './kill-load.ts'

const FRAME_BYTES_MAX = 64 * 1024 * 1024
/** Late answers and few records a second keep several small batches in flight. */
const DELAY_MS = 50
const RATE = 50

type Change = { readonly errorCode?: number; readonly baseOffset: number }

test('accepts a record that only the success of a later batch acknowledges', async () => {
  const errorCode = kafka.errorCodes.NOT_ENOUGH_REPLICAS_AFTER_APPEND
  const load = await loadWithAnswers({ errorCode, baseOffset: -1 })
  await expect.poll(async () => (await load.verify('verify')).withoutOffset).toBeGreaterThan(0)
  const { verified, acknowledged } = await load.verify('finish')
  expect(verified).toBe(acknowledged)
})

test('rejects a record that is acknowledged at a wrong offset', async () => {
  const load = await loadWithAnswers({ baseOffset: 1_000_000 })
  await expect(load.verify('finish')).rejects.toThrow('was acknowledged at offset 1000000')
})

/** Starts a load whose first answer to Produce has `change`, and so has every tenth after it. */
async function loadWithAnswers(change: Change): Promise<Load> {
  const python = await required(installConfluentKafka())
  const [port] = await freePorts(1)
  const address = `127.0.0.1:${port}`
  const settings = { 'advertised.listeners': `PLAINTEXT://${address}` }
  const node = await HighwaterNode.create({ settings })
  const proxy = createServer((client) => relay(client, node.bootstrap, change))
  await once(proxy.listen(port, '127.0.0.1'), 'listening')
  await node.start()
  const load = new Load(python, address, { rate: RATE, seed, partitions: 1 })
  onTestFinished(async () => {
    await load.stop()
    await node.stop()
    proxy.close()
  })
  await load.nextAck()
  return load
}

function relay(client: Socket, bootstrap: string, change: Change): void {
  const node = connect(Number(bootstrap.split(':')[1]), '127.0.0.1')
  client.on('error', () => {}).on('close', () => node.destroy())
  node.on('error', () => {}).on('close', () => client.destroy())
  client.pipe(node)
  /** The versions of the requests whose answers change, by correlation id. */
  const versions = new Map<number, number>()
  let produces = 0
  onFrames(client, (frame) => {
    const request = kafka.decodeRequest(frame)
    if (request.ok && request.api.name === 'Produce' && produces++ % 10 === 0)
      versions.set(request.header.correlationId, request.version)
  })
  onFrames(node, (frame) => {
    const version = versions.get(kafka.openResponse(frame).correlationId)
    const parts = version === undefined ? withLength(frame) : changed(frame, version, change)
    const answer = Buffer.concat(parts)
    setTimeout(() => client.write(answer), DELAY_MS)
  })
}

function onFrames(socket: Socket, onFrame: (frame: Buffer) => void): void {
  const reader = new FrameReader(FRAME_BYTES_MAX)
  socket.on('data', (bytes: Buffer) => reader.push(bytes, onFrame))
}

function withLength(frame: Buffer): Buffer[] {
  const length = Buffer.alloc(4)
  length.writeInt32BE(frame.length)
  return [length, frame]
}

function changed(frame: Buffer, version: number, change: Change): Buffer[] {
  const opened = kafka.openResponse(frame)
  const response = kafka.decodeResponse(kafka.ProduceResponse, version, opened)
  for (const topic of response.responses)
    for (const partition of topic.partitionResponses) Object.assign(partition, change)
  return kafka.encodeResponse(kafka.ProduceResponse, version, opened.correlationId, response)
}
