/**
 * Locates pages of the manual, which ships in the package and in the image, so that messages can
 * refer to them.
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { moduleUrl } from './packages.ts'

/**
 * Names a page, or one of its sections, by its path on this machine.
 * Write both arguments as literals: the tests read them from the call, and look for them in the package.
 */
export function manualPage(page: `docs/${string}.md`, heading?: string): string {
  return heading === undefined ? pathOf(page) : `'${heading}' in ${pathOf(page)}`
}

function pathOf(page: string): string {
  try {
    // A package finds itself by its name, from the sources and from any file of the build.
    const { resolve } = createRequire(moduleUrl(import.meta.url))
    return resolve(join(resolve('highwater/package.json'), '..', page))
  } catch {
    // A bundler or a file tracer has copied this code without the manual.
    return `${page} of the package highwater`
  }
}
