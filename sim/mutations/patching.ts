/** Applies a mutant's patches to the source files while Node loads them. */
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Mutant, SourcePatch } from './mutant.ts'
import { mutants } from './mutants/index.ts'

const ROOT = join(import.meta.dirname, '../..')

export function mutantNamed(name: string): Mutant {
  const mutant = mutants.find((one) => one.name === name)
  if (mutant === undefined) throw new Error(`Cannot run ${name}: no mutant has that name`)
  return mutant
}

/** Call it before anything in `src/` is imported. Rejects if a patch does not fit or load. */
export async function applyMutant(mutant: Mutant): Promise<void> {
  const sources = patchedSources(mutant)
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context)
      const source = sources.get(url)
      return source === undefined ? loaded : { ...loaded, source, shortCircuit: true }
    },
  })
  // If a node imported a patched file lazily, a syntax error in it would look like the bug.
  for (const url of sources.keys()) await import(url)
}

/** The patched files by URL. Throws if the text of a patch does not occur exactly once. */
export function patchedSources({ name, patches }: Mutant): ReadonlyMap<string, string> {
  const sources = new Map<string, string>()
  for (const patch of patches) {
    const path = join(ROOT, patch.file)
    const url = pathToFileURL(path).href
    sources.set(url, apply(name, sources.get(url) ?? readFileSync(path, 'utf8'), patch))
  }
  return sources
}

function apply(name: string, source: string, { file, find, replace }: SourcePatch): string {
  const places = source.split(find).length - 1
  if (places !== 1) {
    throw new Error(
      `Cannot apply ${name} to ${file}: found its text ${places} times, wanted one\n${find}`,
    )
  }
  return source.replace(find, () => replace)
}
