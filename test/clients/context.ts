/** What the checks of all clients have in common. */
import { randomUUID } from 'node:crypto'

export const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
export type Codec = (typeof codecs)[number]

/** Makes names that no other check uses, not even that of an earlier run on the same broker. */
export function nameMaker(client: string): (name: string) => string {
  return (name) => `${client}-${name}-${randomUUID().slice(0, 8)}`
}
