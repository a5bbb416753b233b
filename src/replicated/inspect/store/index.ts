/** A store's rows. Not in `../index.ts`, which nodes and job queues load too. */
export { readStoreInCluster } from './read-store.ts'
