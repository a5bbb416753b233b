/**
 * The schema registry's Protobuf format: parses, prints and compares schemas, given as `.proto`
 * text or as a descriptor in base64. README.md says how the files work together.
 */
import { base64Encode } from '@bufbuild/protobuf/wire'
import type { Format } from '../format.ts'
import { differences } from './compare.ts'
import { Explainer } from './explain.ts'
import { isLongerThan, load } from './load.ts'
import { printFile } from './print.ts'
import type { File } from './tree.ts'
import { writeDescriptor } from './write-descriptor.ts'

export {
  canBePacked,
  effectiveLabel,
  hasPresence,
  isClosed,
  isPacked,
  verifiesUtf8,
} from './features.ts'
export { load as parseProtobuf } from './load.ts'
export type { Loaded } from './load.ts'
export { wireTypeOf } from './option-bytes.ts'
export { scalarNameOf, SCALARS } from './scalars.ts'
export type { ScalarName } from './scalars.ts'
export { defaultJsonName, indexOf, isMapEntry, messageOf, placeOf } from './tree.ts'
export type { Enum, Field, File, Message, Oneof, Scope } from './tree.ts'

const PROBLEMS_MAX = 50

export const protobufFormat: Format<File> = {
  isLongerThan,
  parse: (text, dependencies, isStored) =>
    load(text, dependencies, isStored ? 'stored' : 'new').file,
  print: (file, normalize) => printFile(file, normalize ? 'normalized' : 'plain'),
  identity: (file) => printFile(file, 'identity'),
  render(file, format) {
    if (format === 'serialized') return base64Encode(writeDescriptor(file))
    return format === 'ignore_extensions' ? printFile(file, 'withoutExtensions') : null
  },
  // A record may be any of the outermost messages.
  fieldNames: (file) => file.messages.flatMap(({ fields }) => fields.map((it) => it.name)),
  compare(next, old, { direction }) {
    const explainer = new Explainer(direction)
    const files =
      direction === 'backward' ? { writer: old, reader: next } : { writer: next, reader: old }
    const problems = []
    for (const difference of differences(files)) {
      if (problems.push(explainer.explain(difference)) === PROBLEMS_MAX) break
    }
    return problems
  },
}
