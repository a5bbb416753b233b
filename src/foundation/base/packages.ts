/** Loads addons, and packages that few programs need, at their first use. Bundlers do not bundle them. */
import { createRequire } from 'node:module'

/** The build lists these for file tracers, which cannot follow `loadPackage`. */
export const LAZY_PACKAGES = [
  '@aws-sdk/credential-provider-node',
  'croner',
  'csv-parse/sync',
  'fs-native-extensions',
  'lz4-napi',
  'node-forge',
  'snappy',
  'string-width',
] as const

export type LazyPackage = (typeof LAZY_PACKAGES)[number]

/** What to do about a file or a package that is missing. We cannot tell which case it is. */
export const MISSING_FILES_ADVICE =
  'In a bundle, mark highwater as external (in Next.js: serverExternalPackages). If it is external already, deploy the whole package with its dependencies'

/** Takes `import.meta.url`, which is undefined once a bundler has turned the module into CommonJS. */
export function moduleUrl(metaUrl: string | undefined): string {
  return metaUrl ?? process.getBuiltinModule('node:url').pathToFileURL(__filename).href
}

/**
 * Loads a package's main file, or another `file` of it. Throws an Error whose message completes
 * "Cannot …: ", and says what to do.
 *
 * @param file need not be among the package's `exports`, if its manifest is, as `./package`
 */
export function loadPackage(name: LazyPackage, file?: string): unknown {
  try {
    const load = createRequire(moduleUrl(import.meta.url))
    if (file === undefined) return load(name) as unknown
    return load(load.resolve(`${name}/package`).replace(/package\.json$/, file)) as unknown
  } catch (cause) {
    const reason =
      (cause as NodeJS.ErrnoException).code === 'MODULE_NOT_FOUND'
        ? `found no package '${name}'. ${MISSING_FILES_ADVICE}`
        : `found no build of '${name}' for ${process.platform}-${process.arch}`
    throw new Error(reason, { cause })
  }
}
