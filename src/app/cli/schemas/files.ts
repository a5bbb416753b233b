/** Reads the file of `schema register` and `schema check`, with the `.proto` files that it imports. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname, extname, join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { decodeText } from '#foundation/base/text-files'
import type { Schema } from '#client/decoding'
import { UsageError } from '../failure.ts'
import { plainJson } from '../text/commented-json.ts'
import { schemaOf } from './sources.ts'

export interface SchemaFile {
  /** For messages. */
  readonly path: string
  readonly type: Schema['type']
  readonly text: string
  /** By the name in the `import` statement. Null if no folder has the file. */
  readonly imports: ReadonlyMap<string, SchemaFile | null>
}

export interface Reading {
  readonly type?: Schema['type'] | undefined
  /** Where imports are looked for. Default: beside the file, then in the working directory. */
  readonly folders?: readonly string[] | undefined
  /** Imports for which no file is read. */
  readonly given: ReadonlySet<string>
}

const TYPE_OF_EXTENSION: Readonly<Record<string, Schema['type']>> = {
  '.avsc': 'AVRO',
  '.proto': 'PROTOBUF',
}

/** Matches comments and strings too, so that an import within one is passed over. */
const IMPORT =
  /\/\/.*|\/\*[^]*?\*\/|\bimport\s*(?:public|weak|option)?\s*["']([^"'\n]+)["']|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'/g

/**
 * @param path `-` for stdin
 * @throws UsageError
 */
export async function readSchemaFile(path: string, reading: Reading): Promise<SchemaFile> {
  const { folders = [dirname(path), '.'], given } = reading
  const files = new Map<string, SchemaFile>()
  const read = async (
    at: string,
    type: Reading['type'],
    importers: readonly string[],
  ): Promise<SchemaFile> => {
    const schema = await readSchema(at, type)
    const imports = new Map<string, SchemaFile | null>()
    for (const name of schema.type === 'PROTOBUF' ? importsOf(schema.text) : []) {
      // Every registry has Protobuf's own files.
      if (name.startsWith('google/protobuf/') && !given.has(name)) continue
      if (importers.includes(name))
        throw new UsageError(`Cannot use the schema ${at}: its import of ${name} leads in a circle`)
      const found = given.has(name) ? undefined : findImport(name, folders)
      if (found !== undefined && !files.has(name))
        files.set(name, await read(found, 'PROTOBUF', [...importers, name]))
      imports.set(name, files.get(name) ?? null)
    }
    return { path: at === '-' ? 'stdin' : at, type: schema.type, text: schema.text, imports }
  }
  return read(path, reading.type, [])
}

async function readSchema(
  path: string,
  given: Reading['type'],
): Promise<Omit<Schema, 'references'>> {
  try {
    const saved = decodeText(await (path === '-' ? buffer(process.stdin) : readFile(path)))
    const type = given ?? TYPE_OF_EXTENSION[extname(path).toLowerCase()]
    if (saved.trim() === '') throw new Error('it is empty')
    if (type === undefined && extname(path) === '.avdl')
      throw new Error("it is Avro IDL. Convert it to .avsc first, with avro-tools' idl2schemata")
    if (type !== undefined) return { type, text: type === 'PROTOBUF' ? saved : plainJson(saved) }
    const guess = schemaOf(saved)
    // Only a named type is sure to be Avro. A JSON Schema may have no `type`, or share one such as "string".
    const isAvro = /^\s*["[]|"type"\s*:\s*"(record|enum|fixed)"/.test(guess.text)
    return guess.type === 'AVRO' && !isAvro ? { ...guess, type: 'JSON' } : guess
  } catch (error) {
    throw new UsageError(`Cannot use the schema ${path}: ${(error as Error).message}`)
  }
}

function importsOf(text: string): string[] {
  return [...text.matchAll(IMPORT)].flatMap(([, name]) => name ?? [])
}

/** As in `protoc`, an import cannot leave its folder. */
function findImport(name: string, folders: readonly string[]): string | undefined {
  if (name.split(/[/\\]/).includes('..')) return undefined
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path))
}
