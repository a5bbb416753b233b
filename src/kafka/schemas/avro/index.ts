/**
 * The schema registry's Avro format: parses, prints and compares schemas. Apache Avro 1.12 is the
 * reference for validity, printed text and compatibility.
 */
import type { Format } from '../format.ts'
import { isJsonLongerThan, printJson } from '../json-text.ts'
import { explain } from './advice.ts'
import { findMismatches } from './compare.ts'
import { normalized } from './normalize.ts'
import { spellByValue } from './numbers.ts'
import { parseAvro } from './parse.ts'
import { printAvro, toJson } from './print.ts'
import type { AvroSchema } from './types.ts'

export { parseAvro } from './parse.ts'
export { isNamed, labelOf } from './types.ts'
export type { AvroType, Branch, EnumType, RecordType } from './types.ts'

export const avroFormat: Format<AvroSchema> = {
  isLongerThan: isJsonLongerThan,

  parse: (text, dependencies, isStored) =>
    parseAvro(text, dependencies, isStored ? 'stored' : 'new'),

  print: ({ root, referenced, referencedFields }, normalize) =>
    printAvro(toJson(root, referenced, normalize ? normalized(referencedFields) : undefined)),

  // A client in JavaScript parses the file and prints it again. That turns 1.0 into 1, and moves keys.
  // A serializer may send the referenced types written out.
  identity: ({ root }) =>
    printJson(toJson(root, []), { sortsKeys: true, spellNumber: spellByValue }),

  render: ({ root }, format) =>
    format.toLowerCase() === 'resolved' ? printAvro(toJson(root, [])) : null,

  fieldNames: ({ root }) => (root.kind === 'record' ? [...root.fields.keys()] : []),

  compare(next, old, { direction }) {
    const [reader, writer] = direction === 'backward' ? [next, old] : [old, next]
    return explain(findMismatches(reader.root, writer.root), direction)
  },
}
