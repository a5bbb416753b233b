/**
 * Keeps a description of each released package, so that a check builds none of them. FOLDER is an
 * installed package, or a checkout after `npm run build`.
 *
 *     node test/package/released/releases.ts FOLDER          # prints what it breaks
 *     node test/package/released/releases.ts FOLDER COMMIT   # records it as a release
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib'
import { findBreaks } from './compare.ts'
import { describePackage } from './describe.ts'
import type { Description } from './describe.ts'

const SUFFIX = '.json.br'
const fileOf = (commit: string): string => join(import.meta.dirname, commit + SUFFIX)

export const RELEASES = readdirSync(import.meta.dirname)
  .filter((name) => name.endsWith(SUFFIX))
  .map((name) => name.replace(SUFFIX, ''))

export function readRelease(commit: string): Description {
  return JSON.parse(brotliDecompressSync(readFileSync(fileOf(commit))).toString()) as Description
}

export function breaksOfReleases(now: Description): string[] {
  return RELEASES.flatMap((commit) =>
    findBreaks(readRelease(commit), now).map((line) => `${commit} ${line}`),
  )
}

if (import.meta.main) {
  const [folder = '.', commit] = process.argv.slice(2)
  const description = await describePackage(folder)
  if (commit === undefined) {
    const breaks = breaksOfReleases(description)
    console.log(breaks.join('\n') || `Nothing of ${RELEASES.join(', ')} is broken`)
    process.exitCode = breaks.length === 0 ? 0 : 1
  } else {
    writeFileSync(fileOf(commit), brotliCompressSync(JSON.stringify(description)))
  }
}
