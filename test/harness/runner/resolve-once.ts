/**
 * Lets a worker resolve each of our source files only once. Vitest sends a message to its main
 * process for every import that it sees, which is a large part of what a worker's start costs.
 * Only the watch mode needs to know all importers of a file.
 */
import { registerHooks } from 'node:module'
import type { ModuleHooks, ResolveFnOutput, ResolveHookContext } from 'node:module'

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

function isPlainImport({ conditions, importAttributes }: ResolveHookContext): boolean {
  return conditions.includes('import') && importAttributes['type'] === undefined
}

let hooks: ModuleHooks | undefined

/** Only the first call in a worker has an effect. */
export function resolveOnce(): void {
  if (process.env['VITEST_MODE'] !== 'RUN') return
  hooks ??= registerHooks({
    resolve(specifier, context, next) {
      const key = keyOf(specifier, context.parentURL)
      if (key === null || !isPlainImport(context)) return next(specifier, context)
      return resolved.getOrInsertComputed(key, () => ({
        ...next(specifier, context),
        shortCircuit: true,
      }))
    },
  })
}
