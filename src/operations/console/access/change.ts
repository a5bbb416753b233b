/**
 * The interface of an access change (users, ACLs, quotas, transactions), which the page previews
 * while the user types, and small helpers for the endpoints that implement it.
 */
import type * as v from 'valibot'
import type { Caller } from '#kafka/security/acls'
import { KafkaError } from '#client'
import type { Plan } from '#client/security'
import type { AccessDone, AccessForms } from '../contract/index.ts'
import type { Context } from '../core/endpoint.ts'

export interface PlannedChange<Name extends keyof AccessForms> {
  readonly query: v.GenericSchema<unknown, AccessForms[Name]>
  /** Changes nothing, and refuses what `run` would refuse, except for a missing permission. */
  plan(context: Context, form: AccessForms[Name]): Promise<Plan>
  run(context: Context, form: AccessForms[Name]): Promise<AccessDone>
}

/** Null on a node without security. */
export function authorOf({ cluster }: Context): Caller | null {
  return cluster.setup.user
}

/** Names the missing permission in a refusal, because Kafka's error does not. */
export async function needing<T>(permission: string, answer: Promise<T>): Promise<T> {
  try {
    return await answer
  } catch (error) {
    if (error instanceof KafkaError && error.code.endsWith('_AUTHORIZATION_FAILED'))
      error.message += `. You need ${permission}`
    throw error
  }
}

export const ALTER_CLUSTER = 'ALTER on the cluster'

/** Reads `a, b`. */
export function listOf(text: string): string[] {
  return text
    .split(',')
    .map((it) => it.trim())
    .filter((it) => it !== '')
}
