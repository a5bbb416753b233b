/** The JSON Schema codec. The payload is plain JSON, and only its syntax is checked. */
import { fromText, isJson } from '../bytes.ts'
import type { Codec, FieldType, Schema } from '../schema.ts'

type Node = Readonly<Record<string, unknown>>

/** References may form a loop. */
const DEPTH_MAX = 8
const DECODER = new TextDecoder()

export function jsonCodec({ text }: Schema): Codec {
  return {
    decode(bytes) {
      const json = DECODER.decode(bytes)
      if (isJson(json)) return json
      throw new Error('the text is not JSON')
    },
    encode(json) {
      if (isJson(json)) return fromText(json)
      throw new Error('the text is not JSON')
    },
    typeOfField(name) {
      const root = nodeOf(JSON.parse(text))
      const fields = partsOf(root, root).flatMap((it) => nodeOf(it['properties'])[name] ?? [])
      const parts = fields.flatMap((field) => partsOf(root, nodeOf(field)))
      const types = parts.flatMap(({ type, enum: values }) =>
        Array.isArray(values) ? values.map((it) => (it === null ? 'null' : typeof it)) : type,
      )
      return { kind: kindOf(types), isNullable: types.includes('null') }
    },
  }
}

function kindOf(types: readonly unknown[]): FieldType['kind'] {
  if (types.includes('string')) return 'text'
  for (const kind of ['number', 'integer', 'boolean'] as const)
    if (types.includes(kind)) return kind
  return types.includes('object') || types.includes('array') ? 'json' : 'text'
}

/** The node, its alternatives, and what they refer to within the schema. */
function partsOf(root: Node, node: Node, depth = 0): Node[] {
  if (depth > DEPTH_MAX) return []
  const { $ref, allOf = [], anyOf = [], oneOf = [] } = node
  const inner = [allOf, anyOf, oneOf].flat().map(nodeOf)
  if (typeof $ref === 'string' && $ref.startsWith('#/'))
    inner.push(
      $ref
        .split('/')
        .slice(1)
        .reduce((at, step) => nodeOf(at[step]), root),
    )
  return [node, ...inner.flatMap((it) => partsOf(root, it, depth + 1))]
}

function nodeOf(value: unknown): Node {
  return typeof value === 'object' && value !== null ? (value as Node) : {}
}
