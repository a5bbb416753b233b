/** Reads and links a schema and the files that it imports. */
import { InvalidSchema } from '../format.ts'
import type { Dependency } from '../format.ts'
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
  link(file, { get: knownFile, all: () => [], standard }, false)
  linkedKnownFiles.set(name, file)
  return file
}

export function load(text: string, dependencies: readonly Dependency[], isStored: boolean): File {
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
      const file = read(name, text)
      link(file, library, true)
      references.set(name, file)
    } catch (error) {
      if (!(error instanceof InvalidSchema)) throw error
      throw new InvalidSchema(`in the reference ${quote(name)}, ${error.message}`)
    }
  }
  const file = read('', text)
  link(file, library, isStored)
  if (!isStored) check(file)
  return file
}

/** A descriptor counts with its bytes. */
export function isLongerThan(text: string, lengthMax: number): boolean {
  const trimmed = text.trim()
  if (BASE64.test(trimmed)) return Buffer.byteLength(trimmed, 'base64') > lengthMax
  const tokens = new Tokens(text)
  let length = 0
  while (tokens.kind !== 'end' && length <= lengthMax) length += tokens.take().length
  return length > lengthMax
}

function read(name: string, text: string): File {
  const trimmed = text.trim()
  if (trimmed === '') throw new InvalidSchema('it is empty')
  return BASE64.test(trimmed)
    ? readDescriptor(name, decodeDescriptor(trimmed))
    : readText(name, text)
}
