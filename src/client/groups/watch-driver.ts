/** Polls a group for several commit intervals, or longer if members may be crashing, to diagnose its lag. */
import type { ClusterClient } from '../cluster-client.ts'
import { patienceMs } from './diagnose.ts'
import { observeGroup } from './observe.ts'
import { mayBeCrashing } from './standstill.ts'
import { see } from './watch.ts'
import type { Watch } from './watch.ts'

const LOOKS_PER_INTERVAL = 5
/** How many times as long it may look while members come and go. */
const LONGER_FACTOR = 4

/**
 * Throws KafkaError.
 *
 * @param commitIntervalMs how often the group's consumers commit; 0 for a single look
 * @param isEnough ends the watch early
 */
export async function watchGroup(
  client: ClusterClient,
  group: string,
  commitIntervalMs: number,
  isEnough: (watch: Watch) => boolean = () => false,
): Promise<Watch> {
  let watch = see(null, await observeGroup(client, group, null))
  const startMs = watch.last.atMs
  const usualMs = patienceMs(commitIntervalMs)
  const wantedMs = (): number => usualMs * (mayBeCrashing(watch, usualMs) ? LONGER_FACTOR : 1)
  while (watch.last.atMs - startMs < wantedMs() && !isEnough(watch)) {
    await client.sleep(Math.ceil(commitIntervalMs / LOOKS_PER_INTERVAL))
    watch = see(watch, await observeGroup(client, group, watch.last))
  }
  return watch
}
