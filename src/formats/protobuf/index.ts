/** Protobuf, as `.proto` text or as a descriptor in base64. README.md says how the files work together. */
import type { Format } from '../format.ts'
import { differences } from './compare.ts'
import { Explainer } from './explain.ts'
import { isLongerThan, load } from './load.ts'
import { printFile } from './print.ts'
import type { File } from './tree.ts'
import { writeDescriptor } from './write-descriptor.ts'

const PROBLEMS_MAX = 50

export const protobufFormat: Format<File> = {
  isLongerThan,
  parse: load,
  print: (file, normalize) => printFile(file, normalize ? 'normalized' : 'plain'),
  identity: (file) => printFile(file, 'identity'),
  render(file, format) {
    if (format === 'serialized') return Buffer.from(writeDescriptor(file)).toString('base64')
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
