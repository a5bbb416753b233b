/** Where the console's files are. In the package, this code is part of a chunk directly under `dist/`. */
const isCheckout = import.meta.url.endsWith('.ts')

function place(path: string): URL {
  return new URL(path, import.meta.url)
}

export const WORKER_ENTRY = place(isCheckout ? '../worker/main.ts' : './console/worker.js')

/** A checkout has the script that bundles the page. The package has the bundled page. */
export const PAGE_SOURCE: { readonly script: URL } | { readonly folder: URL } = isCheckout
  ? { script: place('../../../tools/bundle-console.ts') }
  : { folder: place('./console/page') }
