/** Loads addons, and packages that few programs need, at their first use. Bundlers leave these out. */
import { createRequire } from 'node:module'

/** Takes `import.meta.url`, which is undefined once a bundler has turned the module into CommonJS. */
export function moduleUrl(metaUrl: string | undefined): string {
  return metaUrl ?? process.getBuiltinModule('node:url').pathToFileURL(__filename).href
}

/**
 * Loads a package's main file, or another `file` of it. Throws an Error whose message completes
 * "Cannot …: ", and says what to do.
 */
export function loadPackage(name: string, file?: string): unknown {
  try {
    const load = createRequire(moduleUrl(import.meta.url))
    return load(file === undefined ? name : `${name}/${file}`) as unknown
  } catch (cause) {
    const reason =
      (cause as NodeJS.ErrnoException).code === 'MODULE_NOT_FOUND'
        ? `found no package '${name}'; a bundle lacks it, so install it beside the bundle or mark highwater as external`
        : `found no build of '${name}' for ${process.platform}-${process.arch}`
    throw new Error(reason, { cause })
  }
}
