/** Finds the node that runs on the directory of `--data`. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isFileLocked } from '#foundation/io'
import { UnreachableError } from '#client'
import { describeOwner, HOST_LOCK, readRunningNode } from '#app/node/address-file'
import type { Addresses } from '#app/node/address-file'

export interface FoundNode extends Addresses {
  readonly clusterId: string
  /** Names its process, for a user whom it does not answer. */
  readonly whereabouts: string
}

const POLL_MS = 50

/**
 * Waits for a node that starts or takes over. In the directory of `start --nodes` it takes the
 * first that serves. Throws UnreachableError, DiskError.
 */
export async function findRunningNode(data: string, timeoutMs: number): Promise<FoundNode> {
  const dir = resolve(data)
  const dirs = [dir]
  while (existsSync(`${dir}/node-${dirs.length}`)) dirs.push(`${dir}/node-${dirs.length}`)
  const endMs = performance.now() + timeoutMs
  const refusal = (why: string): Error => new UnreachableError(`Cannot use --data ${dir}: ${why}`)
  // A guest notices the end of its host within this time, and then holds the host lock.
  const guestEndMs = existsSync(`${dir}/${HOST_LOCK}`) ? performance.now() + 4 * POLL_MS : 0
  for (; ; await sleep(POLL_MS)) {
    const nodes = dirs.flatMap((each) => readRunningNode(each) ?? [])
    for (const node of nodes) {
      const { at, clusterId } = node
      if (at === null) continue
      if (at.addresses.length > 0) return { ...at, clusterId, whereabouts: whereaboutsOf(node) }
      throw refusal('its node is only a controller. Name the directory of a broker')
    }
    const isComing = nodes.length > 0 || isFileLocked(`${dir}/${HOST_LOCK}`)
    if (isComing && performance.now() > endMs)
      throw refusal(
        ['its node is still starting', ...nodes.slice(0, 1).map(whereaboutsOf)].join('. '),
      )
    if (!isComing && performance.now() > guestEndMs) {
      throw refusal(
        existsSync(dir)
          ? 'no node runs on it. Start one, or use --bootstrap for Apache Kafka'
          : 'there is no such directory',
      )
    }
  }
}

function whereaboutsOf(node: Parameters<typeof describeOwner>[0]): string {
  return `The node runs in the process with ${describeOwner(node)}. If that is suspended, as by Ctrl-Z or a debugger, resume or end it: no other process can take over while it holds the directory.`
}
