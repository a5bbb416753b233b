/**
 * Lets a worker resolve each of our source files only once. Vitest sends a message to its main
 * process for every import that it sees, which is a large part of what a worker's start costs.
 * Only the watch mode needs to know all importers of a file.
 */
import { registerHooks } from 'node:module'
import type { ResolveFnOutput } from 'node:module'

const ROOT = new URL('../../../', import.meta.url).href
const OUR_FOLDERS = ['src/', 'sim/', 'test/'].map((folder) => ROOT + folder)

/** By the URL of a relative import, or by the name of a subpath import. */
const resolved = new Map<string, ResolveFnOutput>()

/** Null for a specifier whose meaning may depend on more than the importing file. */
function keyOf(specifier: string, parentURL = ''): string | null {
  if (!OUR_FOLDERS.some((folder) => parentURL.startsWith(folder))) return null
  if (specifier.startsWith('.')) return new URL(specifier, parentURL).href
  return specifier.startsWith('#') || specifier.startsWith('node:') ? specifier : null
}

if (process.env['VITEST_MODE'] === 'RUN') {
  registerHooks({
    resolve(specifier, context, next) {
      const key = keyOf(specifier, context.parentURL)
      const isPlain = context.conditions.includes('import') && !context.importAttributes['type']
      if (key === null || !isPlain) return next(specifier, context)
      return resolved.getOrInsertComputed(key, () => ({
        ...next(specifier, context),
        shortCircuit: true,
      }))
    },
  })
}
