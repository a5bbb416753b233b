import type { Api } from './api.ts'
import * as declared from './messages/index.ts'

/** Every API that `messages/` declares, by key and in the order of the keys. */
export const apis: ReadonlyMap<number, Api> = new Map(
  Object.values<object>(declared)
    .filter((value): value is Api => 'refuse' in value)
    .sort((a, b) => a.key - b.key)
    .map((api) => [api.key, api]),
)
