/**
 * Loads `ClusterTopics` on demand. The import below is static here, but in the published package it
 * runs at the first call: see tools/lazy-store.ts.
 */
import { ClusterTopics } from './cluster-topics.ts'

export function loadTopics(): Promise<typeof ClusterTopics> {
  return Promise.resolve(ClusterTopics)
}
