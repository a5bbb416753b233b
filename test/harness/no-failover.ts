import type { Settings } from './broker.ts'

/** For a cluster in which no node dies: nobody takes a node that waits for a busy machine for dead. */
export const noFailover: Settings = {
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '60000',
  'controller.quorum.fetch.timeout.ms': '20000',
}
