/** A release's samples in `stored/`: its files in `FORMAT-COMMIT.br`, and its answers in `FORMAT-COMMIT.json`. */
import assert from 'node:assert/strict'
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib'

import { readJournal } from '#storage/log'

export const STORED = join(import.meta.dirname, 'stored')
/** Stands for the sample's folder, which some JSON files name. */
const FOLDER = '<folder>'

/** By path: null for a folder, or a file's size and its bytes in Latin-1, without the zeros at its end. */
export type Files = Record<string, readonly [sizeBytes: number, start: string] | null>

export function listReleases(): Array<{ name: string; format: number }> {
  return readdirSync(STORED)
    .filter((file) => file.endsWith('.br'))
    .map((file) => ({ name: file.slice(0, -'.br'.length), format: Number.parseInt(file) }))
}

/** Both are by story. */
interface Samples {
  readonly files: Record<string, Files>
  readonly answers: Record<string, object>
}

export function readSamples(name: string): Samples {
  const files = brotliDecompressSync(readFileSync(join(STORED, `${name}.br`))).toString()
  const answers = readFileSync(join(STORED, `${name}.json`), 'utf8')
  return { files: JSON.parse(files), answers: JSON.parse(answers) }
}

export function writeSamples(name: string, { files, answers }: Samples): void {
  writeFileSync(join(STORED, `${name}.br`), brotliCompressSync(JSON.stringify(files)))
  writeFileSync(join(STORED, `${name}.json`), JSON.stringify(answers))
}

export function pack(folder: string): Files {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()
  return Object.fromEntries(
    paths.map((path) => {
      if (statSync(join(folder, path)).isDirectory()) return [path, null]
      const bytes = replaceInJson(path, readFileSync(join(folder, path)), folder, FOLDER)
      const end = bytes.findLastIndex((byte) => byte !== 0) + 1
      return [path, [bytes.length, bytes.toString('latin1', 0, end)] as const]
    }),
  )
}

export function unpack(files: Files, folder: string): void {
  mkdirSync(folder, { recursive: true })
  for (const [name, file] of Object.entries(files)) {
    const path = join(folder, name)
    if (file === null) mkdirSync(path)
    else {
      writeFileSync(path, replaceInJson(path, Buffer.from(file[1], 'latin1'), FOLDER, folder))
      if (file[0] > file[1].length) truncateSync(path, file[0])
    }
  }
}

function replaceInJson(path: string, bytes: Buffer, old: string, text: string): Buffer {
  return /\.(json|stamps)$/.test(path) ? Buffer.from(String(bytes).replaceAll(old, text)) : bytes
}

/** As a power cut may do: a partition's only segment loses all that the journal has. */
export function leaveToJournal(logDir: string, partition: string): void {
  const positions = readJournal(readFileSync(join(logDir, 'highwater.journal')))
    .frames.flatMap(({ isNeeded, entries }) => (isNeeded ? entries : []))
    .flatMap((entry) => (entry.kind === 'data' && entry.name === partition ? [entry.position] : []))
  assert(positions.length > 0, `The journal has records of ${partition}`)
  truncateSync(join(logDir, partition, '00000000000000000000.log'), Math.min(...positions))
}
