/** The two faults of the profile. Each hits all calls of one log dir that run off the event loop. */
import type { ClusterNode } from '../cluster.ts'

export type Degradation = 'hanging' | 'slow'

/** @param slowMs how much longer each call takes on a slow disk */
export function degrade(
  { machine: { world, volume }, id }: ClusterNode,
  dir: string,
  degradation: Degradation,
  forMs: number,
  slowMs = 300,
): void {
  world.note(`${dir} of node ${id} is ${degradation} for ${forMs} ms`)
  const endMs = world.nowMs + forMs
  const effect = {
    kind: 'delay',
    get delayMs() {
      return degradation === 'slow' ? slowMs : Math.max(0, endMs - world.nowMs)
    },
  } as const
  const heal = volume.inject({ path: new RegExp(`^${dir}(/|$)`), times: Infinity, effect })
  world.schedule(forMs, `${dir} of node ${id} is well`, heal)
}
