/** Reads and links a schema and the files that it imports. */
import { InvalidSchema } from '../format.ts'
import type { Dependency, Strictness } from '../format.ts'
import { check } from './check.ts'
import { DESCRIPTOR_PROTO, KNOWN_FILES } from './known-files.ts'
import { link } from './link.ts'
import type { Library } from './link.ts'
import { decodeDescriptor, readDescriptor } from './read-descriptor.ts'
import { readText } from './read-text.ts'
import { quote } from './strings.ts'
import { Tokens } from './tokens.ts'
import type { File } from './tree.ts'

/** No `.proto` text looks like this, since every statement has a `;` or a `{`. */
const BASE64 = /^[A-Za-z0-9+/]+={0,2}$/

const linkedKnownFiles = new Map<string, File>()

function knownFile(name: string): File | undefined {
  const linked = linkedKnownFiles.get(name)
  const file = linked ?? KNOWN_FILES.get(name)?.()
  if (file === undefined || linked) return file
  const standard = name === DESCRIPTOR_PROTO ? undefined : knownFile(DESCRIPTOR_PROTO)
  link(file, { get: knownFile, all: () => [], standard }, 'new')
  linkedKnownFiles.set(name, file)
  return file
}

export interface Loaded {
  readonly file: File
  /** The references, each after those that it needs, and the known files that any file imports. */
  readonly imported: readonly File[]
  readonly library: Library
}

export function load(
  text: string,
  dependencies: readonly Dependency[],
  strictness: Strictness,
): Loaded {
  const references = new Map<string, File>()
  const library: Library = {
    get: (name) => references.get(name) ?? knownFile(name),
    all: () => [
      ...references.values(),
      ...[...KNOWN_FILES.keys()].flatMap((it) => knownFile(it) ?? []),
    ],
    standard: knownFile(DESCRIPTOR_PROTO),
  }
  for (const { name, text } of dependencies) {
    try {
      const file = read(name, text, strictness)
      link(file, library, strictness === 'new' ? 'stored' : strictness)
      // Not every registry names a reference.
      references.set(name || `#${references.size}`, file)
    } catch (error) {
      if (!(error instanceof InvalidSchema)) throw error
      throw new InvalidSchema(`in the reference ${quote(name)}, ${error.message}`)
    }
  }
  const file = read('', text, strictness)
  link(file, library, strictness)
  if (strictness === 'new') check(file)
  const names = [...references.values(), file].flatMap((it) => it.imports.map(({ name }) => name))
  const imported = new Set([
    ...references.values(),
    ...names.flatMap((it) => library.get(it) ?? []),
  ])
  return { file, imported: [...imported], library }
}

/** A descriptor counts with its bytes. */
export function isLongerThan(text: string, lengthMax: number): boolean {
  const trimmed = text.trim()
  if (BASE64.test(trimmed)) return (trimmed.replace(/==?$/, '').length * 3) >>> 2 > lengthMax
  const tokens = new Tokens(text)
  let length = 0
  while (tokens.kind !== 'end' && length <= lengthMax) length += tokens.take().length
  return length > lengthMax
}

function read(name: string, text: string, strictness: Strictness): File {
  const trimmed = text.trim()
  if (trimmed === '') throw new InvalidSchema('it is empty')
  return BASE64.test(trimmed)
    ? readDescriptor(name, decodeDescriptor(trimmed))
    : readText(name, text, strictness === 'records')
}
