export type * from '../../src/console/contract/index.ts'
