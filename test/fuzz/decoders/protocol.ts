/** Everything that comes over a connection: the stream of frames, requests and responses of every API in every version, and what they carry opaque. */
import { ZERO_UUID, uuidFromBytes } from '#foundation/base'
import type { Prng } from '#foundation/base'
import { Reader, WireError } from '#kafka/codec'
import type { Message } from '#kafka/codec'
import {
  apis,
  ConsumerProtocolAssignment,
  ConsumerProtocolSubscription,
  decodePrincipal,
  decodeRequest,
  decodeResponse,
  encodePrincipal,
  encodeRequest,
  encodeResponse,
  openResponse,
  readConsumerProtocol,
  writeConsumerProtocol,
} from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import { FrameReader } from '#kafka/rpc'
import { soundBatch } from '../batches.ts'
import { Drafts } from '../drafts.ts'
import { must, REFUSED, refusing, roundTrip, same } from './target.ts'
import type { Fate, Target } from './target.ts'

type AnyMessage = Message<unknown, unknown>

const CORRELATION_ID = 7
const NOW_MS = 1_700_000_000_000
const LENGTH_BYTES = 4

function draftsOf(prng: Prng): Drafts {
  const topics = [
    { name: 'a', id: uuidFromBytes(prng.bytes(16)) },
    { name: 'topic.b', id: ZERO_UUID },
  ]
  return new Drafts(prng, {
    topics,
    groups: ['g', ''],
    brokerId: 1,
    batch: () => soundBatch(prng, 'uncompressed', NOW_MS),
  })
}

function* everyVersion(): Generator<readonly [api: Api, version: number]> {
  for (const api of apis.values()) {
    const [first, last] = api.versions
    for (let version = first; version <= last; version++) yield [api, version]
  }
}

/** Decodes, encodes and decodes again. A string that is not UTF-8 may become too long to be written; that is refused. */
function checkMessage(message: AnyMessage, version: number, value: unknown): void {
  const bytes = refusing([WireError], () => message.toBuffer(version, value))
  if (bytes === REFUSED) {
    must(JSON.stringify(value).includes('\ufffd'), `${message.name} cannot be encoded again`)
    return
  }
  const reader = new Reader(bytes)
  same(message.name, message.decode(reader, version), value)
  must(reader.remaining === 0, `${message.name} leaves ${reader.remaining} bytes over`)
}

/** A request as a frame without its length. */
const requests: Target = {
  name: 'request',
  seeds(prng) {
    const drafts = draftsOf(prng)
    const header = { correlationId: CORRELATION_ID, clientId: 'fuzz' }
    return [...everyVersion()].map(([{ request }, version]) => {
      const frame = encodeRequest(request, version, header, drafts.of(request, version))
      return Buffer.concat(frame).subarray(LENGTH_BYTES)
    })
  },
  read(input) {
    const frame = decodeRequest(input)
    if (!frame.ok) return 'refused'
    const { api, version, body } = frame
    const value = refusing([WireError], () => api.request.decode(body, version))
    if (value === REFUSED) return 'refused'
    checkMessage(api.request, version, value)
    return 'read'
  },
}

/** API key and version (int16 each), then a response as a frame without its length. */
const responses: Target = {
  name: 'response',
  seeds(prng) {
    const drafts = draftsOf(prng)
    return [...everyVersion()].map(([{ key, response }, version]) => {
      const draft = drafts.of(response, version)
      const frame = Buffer.concat(encodeResponse(response, version, CORRELATION_ID, draft))
      // The place of the length takes what tells how to read it.
      frame.writeInt16BE(key, 0)
      frame.writeInt16BE(version, 2)
      return frame
    })
  },
  read(input) {
    if (input.length < LENGTH_BYTES) return 'refused'
    const api = apis.get(input.readInt16BE(0))
    const version = input.readInt16BE(2)
    if (api === undefined || version < api.versions[0] || version > api.versions[1]) {
      return 'refused'
    }
    const value = refusing([WireError], () =>
      decodeResponse(api.response, version, openResponse(input.subarray(LENGTH_BYTES))),
    )
    if (value === REFUSED) return 'refused'
    checkMessage(api.response, version, value)
    return 'read'
  },
}

const FRAME_BYTES_MAX = 1024 * 1024
/** Taken for a frame before any of it has come. */
const FRAME_BYTES_AHEAD = 64 * 1024
/** A large frame that grows takes so many times what it has. */
const FRAME_GROWTH = 8

/** A stream of bytes as a connection gets it, in chunks of many sizes: the frames are those that a dumb reader finds. */
const frames: Target = {
  name: 'frames',
  seeds: (prng) =>
    [[0], [5], [1, 300, 2], [70_000], [3, 3, 3, 3]].map((sizes) => {
      const parts = sizes.filter((size) => size > 0).map((size) => prefixed(prng.bytes(size)))
      return parts.length === 0 ? prefixed(Buffer.alloc(1)) : Buffer.concat(parts)
    }),
  read(input) {
    const reader = new FrameReader(FRAME_BYTES_MAX)
    const found: Buffer[] = []
    let isRefused = false
    let from = 0
    for (let step = 0; from < input.length && !isRefused; step++) {
      const size = CHUNKS[step % CHUNKS.length] as number
      const chunk = input.subarray(from, from + size)
      from += chunk.length
      isRefused = reader.push(chunk, (frame) => void found.push(Buffer.from(frame))) !== null
      const heldMax = Math.max(FRAME_BYTES_AHEAD, from * FRAME_GROWTH)
      must(reader.heldBytes <= heldMax, `${reader.heldBytes} bytes are held for ${from} received`)
    }
    const wanted = framesIn(input)
    same('the refusal', isRefused, wanted.isRefused)
    same('the frames', found, wanted.frames)
    return isRefused ? 'refused' : 'read'
  },
}

const CHUNKS = [1, 1, 1, 1, 1, 7, 3, 2, 100, 1, 4096, 65_536]

function prefixed(body: Buffer): Buffer {
  const length = Buffer.alloc(LENGTH_BYTES)
  length.writeInt32BE(body.length)
  return Buffer.concat([length, body])
}

function framesIn(stream: Buffer): { frames: Buffer[]; isRefused: boolean } {
  const all: Buffer[] = []
  for (let at = 0; at + LENGTH_BYTES <= stream.length;) {
    const length = stream.readInt32BE(at)
    if (length <= 0 || length > FRAME_BYTES_MAX) return { frames: all, isRefused: true }
    const end = at + LENGTH_BYTES + length
    if (end > stream.length) break
    all.push(stream.subarray(at + LENGTH_BYTES, end))
    at = end
  }
  return { frames: all, isRefused: false }
}

/** Which of the two messages (one byte), then what a member sends. */
const consumerProtocol: Target = {
  name: 'consumer-protocol',
  seeds(prng) {
    const drafts = draftsOf(prng)
    return [0, 1, 2, 3].flatMap((version) =>
      SUBSCRIPTIONS.map((message, index) => {
        const draft = drafts.of(message, version)
        return Buffer.concat([Buffer.from([index]), writeConsumerProtocol(message, version, draft)])
      }),
    )
  },
  read(input): Fate {
    const message = SUBSCRIPTIONS[input[0] ?? 2]
    if (message === undefined) return 'refused'
    const bytes = input.subarray(1)
    const value = readConsumerProtocol(message, bytes)
    if (value === null) return 'refused'
    checkMessage(message, Math.min(bytes.readInt16BE(0), message.versions[1]), value)
    return 'read'
  },
}

const SUBSCRIPTIONS: readonly AnyMessage[] = [
  ConsumerProtocolSubscription,
  ConsumerProtocolAssignment,
]

const principal = roundTrip({
  name: 'principal',
  seeds: () => ['User:alice', 'User:', 'User:a:b', 'Group:\u00e9'].map(encodePrincipal),
  decode: decodePrincipal,
  encode: encodePrincipal,
})

export const protocolTargets: readonly Target[] = [
  frames,
  requests,
  responses,
  consumerProtocol,
  principal,
]
