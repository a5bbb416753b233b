/** Finds the sources in a checkout of any version, whose tree may differ from this one. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'

interface Manifest {
  readonly scripts: { readonly start: string }
  readonly exports: Readonly<Record<string, { readonly 'highwater-source': string }>>
}

/** The source of the `highwater` command, as `npm start` runs it there. */
export function commandSourceIn(checkout: string): string {
  return resolve(checkout, /\S+\.ts/.exec(manifestOf(checkout).scripts.start)?.[0] ?? '')
}

/** @param entry such as `queue` or `log/replicated` */
export function librarySourceIn(checkout: string, entry: string): string {
  return resolve(checkout, manifestOf(checkout).exports[`./${entry}`]?.['highwater-source'] ?? '')
}

function manifestOf(checkout: string): Manifest {
  return JSON.parse(readFileSync(resolve(checkout, 'package.json'), 'utf8')) as Manifest
}
