/** docs/reference/protocol.md. test/docs/protocol-reference.test.ts runs its example. */
import * as protocol from '#kafka/protocol'
import type { VersionRange } from '#kafka/protocol'
import { checkTypesExported, libraryNamed } from '../libraries/libraries.ts'
import { exportSection } from '../libraries/page.ts'
import { code, table } from '../markdown.ts'

const EXAMPLE = `import { once } from 'node:events'
import { connect } from 'node:net'
import {
  decodeResponse, encodeRequest, errorName, MetadataRequest, MetadataResponse, openResponse,
} from 'highwater/protocol'

const [host, port] = (process.env.KAFKA_BOOTSTRAP ?? '127.0.0.1:9092').split(',')[0].split(':')
const socket = connect(Number(port), host)
await once(socket, 'connect')

const version = 12
const header = { correlationId: 1, clientId: 'example' }
const request = { topics: [{ name: 'orders' }], allowAutoTopicCreation: false }
for (const part of encodeRequest(MetadataRequest, version, header, request)) socket.write(part)

// A frame begins with its size in four bytes, and may arrive in several chunks.
let bytes = Buffer.alloc(0)
for await (const chunk of socket) {
  bytes = Buffer.concat([bytes, chunk])
  if (bytes.length >= 4 && bytes.length >= 4 + bytes.readInt32BE(0)) break
}

const { topics } = decodeResponse(MetadataResponse, version, openResponse(bytes.subarray(4)))
for (const { name, errorCode, partitions } of topics) {
  console.log(name, errorName(errorCode), \`\${partitions.length} partitions\`)
}`

/** Every value but those of the table of messages: its name, its parameters, and what it is. */
const EXPORTS: Readonly<Record<string, string>> = {
  'encodeRequest(message, version, { correlationId, clientId }, draft)':
    'A request as buffers for a socket: size, header and body.',
  'openResponse(frame)':
    'Reads the `correlationId` of a response, which tells its request. `frame` is without the four bytes of its size.',
  'decodeResponse(message, version, opened)': 'Reads the body of what `openResponse` returned.',
  'decodeRequest(frame)':
    'Reads the header of a request, without its size. Returns a `RequestFrame` or a `Refusal`; `api.request.decode(body, version)` then reads the body.',
  'encodeResponse(message, version, correlationId, draft)':
    'A response as buffers for a socket: size, header and body.',
  'encodeResponseInSteps(message, version, correlationId, draft)':
    'The same as a generator that pauses after each array element, and returns the buffers.',
  apis: 'A `Map` from API key to `Api`.',
  errorCodes: 'The error codes by name: `errorCodes.NOT_LEADER_OR_FOLLOWER` is 6.',
  'errorName(code)': 'The name of an error code; `UNKNOWN_ERROR_CODE_<code>` if it has none.',
  'errorMessage(code)': 'One sentence on an error code.',
  'isRetriable(code)': 'Whether the same request may succeed later.',
  RequestHeader: 'The message in front of the body of a request.',
  ResponseHeader: 'The message in front of the body of a response.',
  'requestHeaderVersion(message, version)': 'The version of the header for that request: 1 or 2.',
  'responseHeaderVersion(message, version)': 'The version of the header for that response: 0 or 1.',
  ConsumerProtocolSubscription: "The message in a consumer's metadata in JoinGroup.",
  ConsumerProtocolAssignment: "The message in a consumer's assignment in SyncGroup.",
  'readConsumerProtocol(message, bytes)':
    'Reads one of these two, with its version in front. Null if the bytes have another form.',
  'writeConsumerProtocol(message, version, draft)':
    'Writes one of these two, with its version in front.',
  'encodePrincipal(principal)': 'A principal such as `User:alice` as the bytes in an Envelope.',
  'decodePrincipal(bytes)': 'The reverse. Null if the bytes have another form.',
}

/** Throws unless {@link EXPORTS} and the table of messages name exactly the library's values. */
function checkExports(): void {
  const described = [
    ...Object.keys(EXPORTS).map((signature) => signature.replace(/\(.*/, '')),
    ...[...protocol.apis.values()].flatMap(({ name }) => [
      `${name}Request`,
      `${name}Response`,
      `${name}Api`,
    ]),
  ]
  const exported = Object.keys(protocol)
  const wrong = [...described, ...exported].filter(
    (name) => described.includes(name) !== exported.includes(name),
  )
  if (wrong.length > 0) throw new Error(`Add or remove ${wrong.join(', ')} in ${import.meta.url}`)
}

function range([first, last]: VersionRange): string {
  return first === last ? `${first}` : `${first}–${last}`
}

export function render(): string {
  checkExports()
  const exported = Object.entries(EXPORTS).map(([signature, what]) => [code(signature), what])
  const messages = Array.from(protocol.apis.values(), ({ key, name, request }) => [
    `${key}`,
    code(name),
    range(request.versions),
    `${request.flexibleSince ?? 'never'}`,
  ])
  const library = libraryNamed('protocol')
  checkTypesExported(library)
  const types = library.exports.filter(({ kind }) => kind !== 'value')
  const errors = Object.entries(protocol.errorCodes).map(([name, errorCode]) => [
    `${errorCode}`,
    code(name),
    protocol.isRetriable(errorCode) ? 'yes' : 'no',
    protocol.errorMessage(errorCode),
  ])
  return `# highwater/protocol

The requests and responses of Apache Kafka's protocol, as a node encodes and decodes them. Use it for a proxy, a mock or a probe. It is no client: it opens no connection, chooses no version, and leaves record batches as bytes.

## Example

This asks a broker about a topic. Save it as \`metadata.mjs\` in a project that has Highwater:

\`\`\`js
${EXAMPLE}
\`\`\`

\`\`\`sh
highwater test-cluster --topic orders:3 -- node metadata.mjs
\`\`\`

\`\`\`text
orders NONE 3 partitions
\`\`\`

## Values

Encoding takes a plain object, the *draft*, and decoding returns one. Fields have the names of Kafka's schemas with a small first letter; the types of the package list them.

| in the protocol | in JavaScript |
|---|---|
| integers of up to 32 bits, float64 | \`number\` |
| int64 | \`number\`, exact up to ±2^53 and rounded beyond. \`2 ** 63\` stands for the largest int64 and \`-(2 ** 63)\` for the smallest; both are kept exactly |
| boolean, string, array, structure | \`boolean\`, \`string\`, array, object |
| UUID | a \`string\` of 22 characters, as Kafka prints it: base64url. \`AAAAAAAAAAAAAAAAAAAAAA\` means none |
| bytes, records | \`Buffer\`. Decoding returns a view on the frame, and encoding may pass the buffer on without a copy, so do not change either while it is in use. A draft may give records as an array of buffers |
| a nullable field | \`null\`, in the versions that allow it; encoding throws in the others |
| a field that the version lacks | Decoding gives its default, so all versions have one shape. Encoding drops it without an error |
| a tagged field | A field like any other. It is left out of the bytes if it has its default. Decoding skips unknown tags, so encoding the result again loses them |

A draft may leave out the fields that are tagged, that not all versions have, or that have a default. The types say which.

Decoding throws an error with the \`name\` \`WireError\` if the bytes do not fit the schema, or have more than a million array elements; after \`decodeRequest\`, more than 50,000. A version that a message does not have throws too.

## Exports

Besides the [messages](#messages) and the [types](#types):

${table(['export', 'what it is'], exported)}

## Messages

Each API has three exports: \`Produce\` stands for the messages \`ProduceRequest\` and \`ProduceResponse\`, and for \`ProduceApi\`, which is an \`Api\`. A message has \`name\`, \`key\`, \`versions\`, \`flexibleSince\` and \`isFlexible(version)\`. \`toBuffer(version, draft)\` encodes it without size and header.
A *flexible* version has compact lengths and tagged fields.

These are the versions that the library encodes and decodes. A node does not serve them all.

${table(['key', 'API', 'versions', 'flexible from'], messages)}

## errorCodes

${table(['code', 'name', 'retriable', 'meaning'], errors)}

## Types

\`Reader\` and \`Writer\` are exported only as types.

${types.map((type) => exportSection(library, type)).join('\n\n')}`
}
