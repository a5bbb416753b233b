/** Our Protobuf descriptors and texts against buf's. */
import { expect, test } from 'vitest'
import type { Dependency } from '../../src/formats/index.ts'
import {
  CUSTOM_OPTIONS,
  randomFile,
  WRITTEN_FILES,
} from '../../src/formats/protobuf/files.fixture.ts'
import { protobufFormat as format } from '../../src/formats/protobuf/index.ts'
import { seeds } from '../harness/depth.ts'
import { once } from '../harness/once.ts'
import { buildWithBuf } from './buf.fixture.ts'

const FILES = [
  ...WRITTEN_FILES.map((it, index) => ({ ...it, imports: WRITTEN_FILES.slice(0, index) })),
  ...seeds(5, 15, 200).map((seed) => ({ ...randomFile(seed), imports: [CUSTOM_OPTIONS] })),
]

const built = once(() => buildWithBuf(FILES))

function serialized(text: string, imports: readonly Dependency[]): string {
  return format.render(format.parse(text, imports, false), 'serialized') ?? ''
}

test('our descriptor of a text equals that of buf', async () => {
  const buf = await built()
  for (const { name, text, imports } of FILES) {
    expect(buf.content(serialized(text, imports)), name).toEqual(buf.content(buf.descriptor(name)))
  }
})

test.each([false, true])(
  'buf builds the text that we print for its descriptor, with normalize=%s',
  async (normalize) => {
    const buf = await built()
    const printed = FILES.map(({ name, imports }) => {
      const sent = imports.map((it) => ({ name: it.name, text: buf.descriptor(it.name) }))
      return {
        name,
        imports,
        text: format.print(format.parse(buf.descriptor(name), sent, false), normalize),
      }
    })
    const again = await buildWithBuf(printed)
    for (const { name, text, imports } of printed) {
      // Normalizing sorts the fields, so only our own descriptor has their new order.
      const expected = normalize ? serialized(text, imports) : buf.descriptor(name)
      expect(buf.content(again.descriptor(name)), name).toEqual(buf.content(expected))
    }
  },
)

test('a text has the identity of the descriptor that generated code holds', async () => {
  const buf = await buildWithBuf(FILES, [
    '--exclude-source-retention-options',
    '--exclude-source-info',
  ])
  for (const { name, text, imports } of FILES) {
    const identityOf = (it: string): string => format.identity(format.parse(it, imports, false))
    expect(identityOf(buf.descriptor(name)), name).toBe(identityOf(text))
  }
})
