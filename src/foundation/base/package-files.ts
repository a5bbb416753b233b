/** Locates the package's files that no module imports: the entry points of its worker threads. */
import { moduleUrl } from './packages.ts'

/** The name of each entry in `dist/`, and its source. The build reads this list too. */
export const THREAD_ENTRIES = {
  'node/worker': 'src/app/node/embedded/worker.ts',
  'console/worker': 'src/operations/console/worker/main.ts',
  'backup/worker': 'src/operations/backup/service/worker.ts',
  'registry/worker': 'src/broker/registry/inspection/worker.ts',
  'summaries/worker': 'src/broker/server/summaries/worker.ts',
} as const

/** A bundle lacks the file. In the package, this code is in a chunk directly under `dist/`. */
export function threadEntry(name: keyof typeof THREAD_ENTRIES): URL {
  const here = moduleUrl(import.meta.url)
  return new URL(here.endsWith('.ts') ? `../../../${THREAD_ENTRIES[name]}` : `./${name}.js`, here)
}
