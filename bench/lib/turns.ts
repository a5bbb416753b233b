/** Asks a node that runs as timed-node.ts how long its event loop was held. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import type { Child } from '../../test/harness/processes.ts'

export const TIMED_NODE = join(import.meta.dirname, 'timed-node.ts')

export interface Turn {
  readonly wallMs: number
  readonly cpuMs: number
}

/** Since the last call. */
export async function longestTurn(node: Child): Promise<Turn> {
  const mark = randomUUID()
  const line = new RegExp(`turns ${mark} (\\S+) (\\S+)\n`)
  node.write(`${mark}\n`)
  await node.waitForOutput(line, 60_000)
  const [, wallMs, cpuMs] = line.exec(node.stdout) ?? []
  return { wallMs: Number(wallMs), cpuMs: Number(cpuMs) }
}
