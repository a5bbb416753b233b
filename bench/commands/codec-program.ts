/**
 * What a user of kcat adds for a schema: `codec-program.ts encode|decode SCHEMA MODULES`.
 * It turns lines of JSON into frames that end with `<end>`, or frames after their size into lines.
 */
import { readFileSync, writeSync } from 'node:fs'
import { createRequire } from 'node:module'

interface Codec {
  readonly frame: Buffer
  encode(json: string): Uint8Array
  decode(bytes: Buffer): string
}

interface Avsc {
  Type: {
    forSchema(schema: unknown): { toBuffer(it: unknown): Buffer; fromBuffer(it: Buffer): unknown }
  }
}

interface Protobufjs {
  loadSync(file: string): {
    lookupType(name: string): {
      fromObject(it: unknown): unknown
      toObject(it: unknown, options: object): unknown
      encode(it: unknown): { finish(): Uint8Array }
      decode(it: Buffer): unknown
    }
  }
}

const [action, schema = '', modules = ''] = process.argv.slice(2)
const load = createRequire(modules)
const FRAME = Buffer.of(0, 0, 0, 0, 1)
const END = Buffer.from('<end>')

function codecOf(file: string): Codec {
  if (file.endsWith('.avsc')) {
    const type = (load('avsc') as Avsc).Type.forSchema(JSON.parse(readFileSync(file, 'utf8')))
    return {
      frame: FRAME,
      encode: (json) => type.toBuffer(JSON.parse(json)),
      decode: (bytes) => JSON.stringify(type.fromBuffer(bytes)),
    }
  }
  if (file.endsWith('.proto')) {
    const type = (load('protobufjs') as Protobufjs).loadSync(file).lookupType('Order')
    const shown = { enums: String, defaults: true }
    return {
      frame: Buffer.of(...FRAME, 0),
      encode: (json) => type.encode(type.fromObject(JSON.parse(json))).finish(),
      decode: (bytes) => JSON.stringify(type.toObject(type.decode(bytes), shown)),
    }
  }
  const checked = (json: string): string => (JSON.parse(json), json)
  return {
    frame: FRAME,
    encode: (json) => Buffer.from(checked(json)),
    decode: (bytes) => checked(bytes.toString()),
  }
}

const codec = codecOf(schema)
let rest = Buffer.alloc(0)
for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
  const bytes = Buffer.concat([rest, chunk])
  let at = 0
  if (action === 'encode') {
    at = bytes.lastIndexOf('\n') + 1
    const parts = []
    for (const line of bytes.toString('utf8', 0, at).split('\n'))
      if (line) parts.push(codec.frame, codec.encode(line), END)
    writeSync(1, Buffer.concat(parts))
  } else {
    let lines = ''
    while (at + 4 <= bytes.length) {
      const end = at + 4 + bytes.readInt32BE(at)
      if (end > bytes.length) break
      lines += `${codec.decode(bytes.subarray(at + 4 + codec.frame.length, end))}\n`
      at = end
    }
    writeSync(1, lines)
  }
  rest = bytes.subarray(at)
}
