/** Describes what a starting node is waiting for, for its log and for `/health/ready`. */
import { manualPage } from '#foundation/base'
import type { Io } from '#foundation/io'
import type { Voter } from '#broker/quorum'
import { showAddress } from '../config/host-port.ts'
import { growPage, JOIN_KEY } from '../config/join.ts'
import type { NodeCore } from '../node-core.ts'

/**
 * Longer than a first election takes with the default time-outs, so that a healthy start logs
 * nothing.
 */
const FIRST_REPORT_MS = 3_000
const REPORT_EVERY_MS = 10_000

/**
 * Logs the reason at regular times until `work` has settled. The first line is no warning, because
 * the nodes of a cluster seldom start in the same second.
 */
export async function reportWhileWaiting<T>(
  { clock, telemetry }: Pick<Io, 'clock' | 'telemetry'>,
  reason: () => string,
  work: Promise<T>,
): Promise<T> {
  const report = (isFirst: boolean): void => {
    telemetry.log(isFirst ? 'info' : 'warn', 'node.waiting', `Not ready yet: ${reason()}`)
    timer = clock.after(REPORT_EVERY_MS, () => report(false))
  }
  let timer = clock.after(FIRST_REPORT_MS, () => report(true))
  try {
    return await work
  } finally {
    timer.cancel()
  }
}

/** Why a node that has opened its metadata log does not serve yet. */
export function waitingReason({ quorum, config, membership }: NodeCore): string {
  const { leaderId, voters, isCaughtUp } = quorum
  if (leaderId !== null && isCaughtUp) {
    const step = (membership.lifecycle?.epoch ?? -1) < 0 ? 'register' : 'unfence'
    return `waiting for the controller, node ${leaderId}, to ${step} this broker`
  }
  if (voters.length === 0) {
    const servers = config.bootstrapServers.map(showAddress).join(', ')
    return `waiting for the metadata log from the controllers at ${servers}`
  }
  const majority = Math.floor(voters.length / 2) + 1
  const others = quorum.peers.map(showVoter)
  const advice =
    quorum.kraftVersion === 0
      ? ''
      : `. If their addresses have changed, start every node with the new ones in ${JOIN_KEY} (${growPage()})`
  const isSecured = config.listeners.controllers.some((it) => it.securityProtocol !== 'PLAINTEXT')
  const securing = isSecured
    ? `. If they still run without TLS or a login, undo that change and follow ${manualPage('docs/operations/security/running-cluster.md')}`
    : ''
  return `waiting for the metadata log from a leader of the quorum, which needs ${majority} of its ${voters.length} voters. Asking ${others.join(', ')}${advice}${securing}`
}

export function showVoter({ id, endpoints: [endpoint] }: Voter): string {
  return endpoint === undefined ? `node ${id}` : `node ${id} at ${showAddress(endpoint)}`
}
