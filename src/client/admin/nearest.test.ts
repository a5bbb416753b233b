import { expect, it } from 'vitest'
import { nearestName } from './nearest.ts'

const KNOWN = ['orders', 'orders-eu', 'Payments', 'shop.events.v1', 'log', 'a']

it.each([
  ['order', 'orders'],
  ['ordres', 'orders'],
  ['ORDERS', 'orders'],
  ['orders_eu', 'orders-eu'],
  ['payments', 'Payments'],
  ['shop-events-v2', 'shop.events.v1'],
  ['logs', 'log'],
  ['b', null],
  ['invoices', null],
  ['orders', null],
])('the nearest name to %s is %s', (name, nearest) => {
  expect(nearestName(name, KNOWN)).toBe(nearest)
})
