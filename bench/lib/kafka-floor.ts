/**
 * The floors of the Java producer: what any Node server must do for one, and nothing else. `node kafka-floor.ts MODE FOLDER`, where MODE is
 *
 * - `answer`: reads each Produce request and answers it;
 * - `write`: the same, and before that computes the CRC-32C of each batch and writes it to a file of its partition, through the page cache.
 *
 * Every topic exists and has the same partitions. No batch is looked into, no offset kept on disk, no producer known.
 */
import { openSync, writeSync } from 'node:fs'
import { createServer } from 'node:net'
import type { AddressInfo, Socket } from 'node:net'
import { join } from 'node:path'
import type { Message } from '#kafka/codec'
import {
  ApiVersionsResponse,
  decodeRequest,
  encodeResponse,
  InitProducerIdResponse,
  MetadataRequest,
  MetadataResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import type { RequestFrame } from '#kafka/protocol'
import { FrameReader } from '#kafka/rpc'
import { crc32c as crc32cOf } from './native-crc.ts'

const NODE_ID = 1
const PARTITIONS = 4
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAZA'
const FRAME_BYTES_MAX = 100 * 1024 * 1024
/** Where a batch says what its CRC covers, and how many records it has. */
const CRC_FROM = 21
const COUNT_AT = 57

/** The highest versions that need no topic ids in Produce. */
const API_KEYS = [
  { apiKey: 0, minVersion: 3, maxVersion: 12 },
  { apiKey: 3, minVersion: 0, maxVersion: 12 },
  { apiKey: 18, minVersion: 0, maxVersion: 4 },
  { apiKey: 22, minVersion: 0, maxVersion: 4 },
]

const [mode = 'answer', folder = '.'] = process.argv.slice(2)
const partitions = Array.from({ length: PARTITIONS }, (_, index) => ({
  file: mode === 'write' ? openSync(join(folder, `${index}.log`), 'w') : -1,
  sizeBytes: 0,
  logEnd: 0,
}))

/** Returns the offset of its first record. */
function append(index: number, batch: Buffer): number {
  const partition = partitions[index] as (typeof partitions)[number]
  if (mode === 'write') {
    crc32cOf(batch.subarray(CRC_FROM))
    partition.sizeBytes += writeSync(partition.file, batch, 0, batch.length, partition.sizeBytes)
  }
  const baseOffset = partition.logEnd
  partition.logEnd += batch.readInt32BE(COUNT_AT)
  return baseOffset
}

function serve(socket: Socket, { header, version, body }: RequestFrame, port: number): void {
  const answer = <D>(response: Message<unknown, D>, draft: D): void => {
    for (const piece of encodeResponse(response, version, header.correlationId, draft))
      socket.write(piece)
  }
  switch (header.apiKey) {
    case 0: {
      const { topicData } = ProduceRequest.decode(body, version)
      const responses = topicData.map(({ name, partitionData }) => ({
        name,
        partitionResponses: partitionData.map(({ index, records }) => ({
          index,
          errorCode: 0,
          baseOffset: append(index, records as Buffer),
          recordErrors: [],
        })),
      }))
      return answer(ProduceResponse, { responses, nodeEndpoints: [] })
    }
    case 3: {
      const topics = MetadataRequest.decode(body, version).topics ?? []
      return answer(MetadataResponse, {
        brokers: [{ nodeId: NODE_ID, host: '127.0.0.1', port }],
        controllerId: NODE_ID,
        topics: topics.map(({ name }) => ({
          errorCode: 0,
          name,
          topicId: TOPIC_ID,
          partitions: partitions.map((_, partitionIndex) => ({
            errorCode: 0,
            partitionIndex,
            leaderId: NODE_ID,
            leaderEpoch: 0,
            replicaNodes: [NODE_ID],
            isrNodes: [NODE_ID],
            offlineReplicas: [],
          })),
        })),
      })
    }
    case 18:
      return answer(ApiVersionsResponse, {
        errorCode: 0,
        apiKeys: API_KEYS,
        supportedFeatures: [],
        finalizedFeatures: [],
      })
    default:
      return answer(InitProducerIdResponse, { errorCode: 0, producerId: 1, producerEpoch: 0 })
  }
}

const server = createServer({ noDelay: true }, (socket) => {
  const frames = new FrameReader(FRAME_BYTES_MAX)
  const { port } = server.address() as AddressInfo
  socket.on('error', () => socket.destroy())
  socket.on('data', (chunk: Buffer) => {
    frames.push(chunk, (frame) => {
      const request = decodeRequest(frame)
      if (request.ok) serve(socket, request, port)
      else socket.destroy(new Error(request.message))
    })
  })
})
server.listen(0, '127.0.0.1', () => {
  process.stdout.write(`port ${(server.address() as AddressInfo).port}\n`)
})
process.once('SIGTERM', () => process.exit(0))
