/** A store's rows. Not in `../index.ts`, which nodes and job queues load too. */
export { readFillInCluster, readStoreInCluster } from './read-store.ts'
