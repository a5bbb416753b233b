/** Helpers shared by the setup of a queue's topics (setup.ts) and of its group (group-setup.ts). */
import { isRetriable, KafkaError } from '#client'
import type { ConfigValue } from '#client/admin'
import { QueueError } from '../errors.ts'
import type { QueueLayout } from './layout.ts'

/** The error for a cluster whose version or configuration cannot run the queue safely. */
export function unsuitableClusterError({ name }: QueueLayout, reason: string): QueueError {
  return new QueueError('UNSUITABLE', `Cannot open queue '${name}': ${reason}`)
}

/**
 * Runs an optional request. Returns null if it fails with a non-retriable error, as from an ACL.
 */
export async function tryOptional<T>(request: () => Promise<T>): Promise<T | null> {
  try {
    return await request()
  } catch (error) {
    if (!(error instanceof KafkaError) || isRetriable(error)) throw error
    return null
  }
}

export function settingOf(values: readonly ConfigValue[] | undefined, key: string): string | null {
  return values?.find(({ name }) => name === key)?.value ?? null
}
