/** Lists the kinds of group, and preloads those that are otherwise imported on demand. */
import { classic } from './classic/kind.ts'
import { consumer } from './consumer/kind.ts'
import { foreign } from './foreign/kind.ts'
import { share } from './share/kind.ts'
import { loadStreams, streams } from './streams/on-demand.ts'

/**
 * The kinds of group. Only this file and `inspect/` import their folders. If two kinds know a group id, the later
 * one decides.
 */
export const groupKinds = [classic, consumer, share, streams, foreign] as const

/**
 * Imports the kinds that a node imports only when it meets such a group. Await it before a
 * simulation: simulated time does not wait for a real import.
 */
export async function loadGroupKinds(): Promise<void> {
  await loadStreams()
}
