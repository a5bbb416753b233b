/**
 * Lets the command line describe and modify an embedded log's directory. The libraries that
 * programs import do not load this code.
 */
export { describeDirectory } from './directory.ts'
export { operateDirectory } from './operated-directory.ts'
export { readStoreInDirectory } from './read-store.ts'
