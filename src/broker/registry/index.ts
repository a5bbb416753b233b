/** The schema registry. A node loads this module with `import()`, at the first request for it. */
export { Registry } from './api/server.ts'
