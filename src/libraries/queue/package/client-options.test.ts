import { expect, it } from 'vitest'
import type { QueueOptions } from '../api.ts'
import { clientFor } from './client-options.ts'

const poolOf = (options: Partial<QueueOptions>) =>
  clientFor({ brokers: 'localhost:9092', ...options }).pool

const saslOf = (username: string) => ({ mechanism: 'PLAIN', username, password: 'secret' }) as const

it('queues share connections only if they have the same brokers and login', () => {
  const pool = poolOf({ sasl: saslOf('alice') })
  expect(poolOf({ sasl: saslOf('alice') })).toBe(pool)
  expect(poolOf({ sasl: saslOf('bob') })).not.toBe(pool)
  expect(poolOf({ sasl: saslOf('alice'), tls: true })).not.toBe(pool)
  expect(poolOf({ sasl: saslOf('alice'), brokers: 'localhost:9093' })).not.toBe(pool)
})

it('queues do not share connections if their logins differ in what JSON does not show', () => {
  class Secret {
    readonly mechanism = 'PLAIN'
    readonly username: string
    readonly password = 'secret'
    constructor(username: string) {
      this.username = username
    }
    toJSON(): string {
      return '[redacted]'
    }
  }
  expect(poolOf({ sasl: new Secret('alice') })).not.toBe(poolOf({ sasl: new Secret('bob') }))
})
