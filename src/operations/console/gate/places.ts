/**
 * Locates the entry file of the console's worker thread, and the web UI: its bundling script in a
 * checkout, or its built files in the package. In the package, this code is bundled into a file
 * directly under `dist/`, so paths are relative to that directory.
 */
import { fileURLToPath } from 'node:url'
import { MISSING_FILES_ADVICE, moduleUrl, threadEntry } from '#foundation/base'
import { nodeDisk } from '#foundation/io'

const here = moduleUrl(import.meta.url)
const isCheckout = here.endsWith('.ts')

function place(path: string): URL {
  return new URL(path, here)
}

export const WORKER_ENTRY = threadEntry('console/worker')

/** Null if the console's files are there. A bundler copies only this code. */
export const WHY_NO_FILES = nodeDisk.exists(fileURLToPath(WORKER_ENTRY))
  ? null
  : `its files are missing. ${MISSING_FILES_ADVICE}`

/** A checkout has the script that bundles the page. The package has the bundled page. */
export const PAGE_SOURCE: { readonly script: URL } | { readonly folder: URL } = isCheckout
  ? { script: place('../../../../tools/bundle-console.ts') }
  : { folder: place('./console/page') }
