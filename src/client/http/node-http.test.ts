import { expect, it } from 'vitest'
import { httpAddressOf } from './node-http.ts'

it.each<[string | null, { host: string; port: number } | null]>([
  ['127.0.0.1:9644', { host: '127.0.0.1', port: 9644 }],
  ['[::1]:9644', { host: '::1', port: 9644 }],
  [':9644', { host: 'broker', port: 9644 }],
  ['0.0.0.0:9644', { host: 'broker', port: 9644 }],
  ['[::]:9644', { host: 'broker', port: 9644 }],
  ['127.0.0.1:0', null],
  ['', null],
  [null, null],
])('an http.listener of %j is reached at %j', (listener, wanted) => {
  expect(httpAddressOf(listener, 'broker')).toEqual(wanted)
})
