/** What the commands show of a log in a directory, and do to it. No library loads this. */
export { describeDirectory } from './directory.ts'
export { operateDirectory } from './operated-directory.ts'
export { readStoreInDirectory } from './read-store.ts'
