/** In the package, this file's import runs at the first call: see tools/lazy-store.ts. */
import { ClusterTopics } from './cluster-topics.ts'

export function loadTopics(): Promise<typeof ClusterTopics> {
  return Promise.resolve(ClusterTopics)
}
