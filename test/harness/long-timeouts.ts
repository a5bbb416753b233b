import type { Settings } from './broker.ts'

/**
 * For real nodes that must not fail over because the machine is busy. They still notice a killed
 * node at once, because its port refuses connections.
 */
export const longTimeouts: Settings = {
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '30000',
  'controller.quorum.fetch.timeout.ms': '30000',
}
