export type * from '#operations/console/contract'
export * from '../../src/client/admin/units.ts'
export * from '../../src/operations/console/contract/order.ts'
export * from '../../src/operations/console/contract/text.ts'
