/** Protobuf, by protobufjs. 64-bit integers are strings in JSON, as in Protobuf's own JSON mapping. */
import { parse } from 'lossless-json'
import protobuf from 'protobufjs'
import type { Schema } from '../state/contract.ts'
import { exactNumber } from './bytes.ts'
import type { Codec } from './codec.ts'

const AS_JSON = { longs: String, enums: String, bytes: String, json: true }
const PARSING = { keepCase: true }

export function protobufCodec({ text, references }: Schema): Codec {
  const root = new protobuf.Root()
  const imports = [...references, text].flatMap(
    (source) => protobuf.parse(source, root, PARSING).imports ?? [],
  )
  // A registry does not list Google's well-known types as references.
  for (const name of new Set(imports)) root.addJSON(protobuf.common.get(name)?.nested ?? {})
  // Indexes count the messages of the main file alone.
  const main = protobuf.parse(text, PARSING)
  const typeAt = (indexes: readonly number[]): protobuf.Type => {
    let scope = (
      main.package ? main.root.lookup(main.package) : main.root
    ) as protobuf.NamespaceBase
    for (const index of indexes) {
      const next = scope.nestedArray.filter((it) => it instanceof protobuf.Type)[index]
      if (next === undefined) throw new Error(`the schema has no message at index ${index}`)
      scope = next
    }
    return root.lookupType(scope.fullName)
  }
  return {
    decode(bytes, isFramed) {
      const reader = protobuf.Reader.create(bytes)
      const type = typeAt(isFramed ? readIndexes(reader) : [0])
      return JSON.stringify(type.toObject(type.decode(reader), AS_JSON))
    },
    encode(json) {
      const type = typeAt([0])
      const given = parse(json, null, exactNumber) as Record<string, unknown>
      const bytes = type.encode(type.fromObject(given)).finish()
      checkKept(given, type.toObject(type.decode(bytes), { ...AS_JSON, defaults: true }), type.name)
      return Uint8Array.from([0, ...bytes])
    },
  }
}

/** A count, then that many indexes, all as zigzag varints. A count of 0 means the first message. */
function readIndexes(reader: protobuf.Reader): number[] {
  const indexes = []
  for (let left = reader.sint32(); left > 0; left--) indexes.push(reader.sint32())
  return indexes.length === 0 ? [0] : indexes
}

/** protobufjs silently drops unknown fields and bends values of the wrong type. This throws instead. */
function checkKept(given: unknown, kept: unknown, path: string): void {
  if (given === null) return
  if (typeof given === 'object' && typeof kept === 'object' && kept !== null) {
    for (const [key, value] of Object.entries(given))
      checkKept(value, (kept as Record<string, unknown>)[key], `${path}.${key}`)
    return
  }
  const isSameNumber =
    typeof given === 'number' && (kept === String(given) || kept === Math.fround(given))
  if (given !== kept && !isSameNumber)
    throw new Error(`${path} cannot hold ${JSON.stringify(given)}`)
}
