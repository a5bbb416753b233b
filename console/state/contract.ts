export type * from '../../src/console/contract/index.ts'
export * from '../../src/client/admin/units.ts'
export * from '../../src/console/contract/order.ts'
export * from '../../src/console/contract/text.ts'
