/** What the security checks need from each client. */
import { readFileSync } from 'node:fs'

import type { Child } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import type { Login } from './logins.ts'

/** Each node leads one of them. */
export const PARTITIONS = [0, 1, 2]
export const WAIT_MS = 180_000

/**
 * Writes `value` to each partition, and returns the next three values that the group reads. Throws
 * if the client has reported an error.
 */
export type Exchange = (value: string) => Promise<string[]>

export interface SecuredClient {
  /** Opens a producer, and a consumer in the group named like the topic. Both stay open. */
  open(topic: string, login: Login): Promise<Exchange> | Exchange
  close(): Promise<unknown>
}

/**
 * A client in another language. For each exchange, the program reads a line of JSON (a `Login` with
 * `topic` and `value`) and prints `<topic> <value>: <values read>`. It exits at the first error.
 */
export function externalClient(child: Child): SecuredClient {
  return {
    open: (topic, login) => async (value) => {
      child.write(`${JSON.stringify({ ...login, topic, value })}\n`)
      const answer = new RegExp(`^${topic} ${value}: (.*)\n`, 'm')
      await child.waitForOutput(answer, WAIT_MS).catch(async (error: unknown) => {
        // A program that retries forever would make each later check wait too.
        await child.stop()
        throw error
      })
      return answer.exec(child.stdout)?.[1]?.split(' ') ?? []
    },
    close: () => child.stop(),
  }
}

/** Collects what a consumer in this process receives. */
export class Inbox {
  readonly values: string[] = []
  readonly errors: unknown[] = []

  async take(): Promise<string[]> {
    const isDone = (): boolean => this.errors.length > 0 || this.values.length >= PARTITIONS.length
    await eventually('a record from each partition', () => isDone() || undefined, WAIT_MS)
    if (this.errors.length > 0) throw this.errors[0]
    return this.values.splice(0)
  }
}

/** A login in the terms of the Node.js clients. */
export function nodeOptions({ librdkafka: keys }: Login) {
  const file = (key: string): Buffer => readFileSync(keys[key] ?? '')
  const mechanism = keys['sasl.mechanism']
  const own = mechanism === undefined && {
    key: file('ssl.key.location'),
    cert: file('ssl.certificate.location'),
  }
  return {
    brokers: keys['bootstrap.servers']?.split(',') ?? [],
    tls: { ca: file('ssl.ca.location'), ...own },
    mechanism,
    user: { username: keys['sasl.username'] ?? '', password: keys['sasl.password'] ?? '' },
  }
}
