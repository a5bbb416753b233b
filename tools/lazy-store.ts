/**
 * Lets both logs load the store, `dist/log/store.js`, at its first use. The sources import it directly,
 * because simulated time cannot wait for an `import()`. It is a build of its own, so each log stays one
 * file. It has copies of the helpers that it imports, and shares no module's state with a log.
 */
import type { Rolldown } from 'tsdown'

export const STORE_ENTRY = 'src/libraries/store/store.ts'

const STAND_IN = `export const OpenedStore = {
  open: async (host, signal) => (await LOAD_STORE()).OpenedStore.open(host, signal),
}`

/** A store's way to the topics stays in the replicated log's file, and is evaluated at its first use. */
const TOPICS_LOADER = 'src/libraries/replicated-log/topics/load.ts'
const LAZY_TOPICS = `export const loadTopics = async () => (await import('./cluster-topics.ts')).ClusterTopics`

export const lazyStore: Rolldown.Plugin = {
  name: 'lazy-store',
  load(id) {
    const path = id.replaceAll('\\', '/')
    if (path.endsWith(TOPICS_LOADER)) return LAZY_TOPICS
    return path.endsWith(STORE_ENTRY) ? STAND_IN : null
  },
  // Jest cannot `import()`.
  renderChunk: (code, _, { format }) =>
    code.replace(
      'LOAD_STORE()',
      format === 'cjs' ? 'require("./store.cjs")' : 'import("./store.js")',
    ),
}
