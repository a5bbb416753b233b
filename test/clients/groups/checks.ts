/** Consumer groups of the new protocol (KIP-848) and share groups (KIP-932), with real clients. */
import { TestClient } from '../../harness/client.ts'
import type { Suite } from '../../harness/suite.ts'
import { failoverChecks } from './failover.ts'
import { featureChecks } from './features.ts'
import { MemberProgram } from './program.ts'

export interface GroupCheckOptions {
  /** The broker for the checks without faults. */
  readonly bootstrap: string
  /** Whether to start a cluster of Highwater too, and kill its nodes. */
  readonly withFailover: boolean
  /** Default: all. */
  readonly libraries: readonly string[] | undefined
}

export async function groupChecks(suite: Suite, options: GroupCheckOptions): Promise<void> {
  const { bootstrap, withFailover, libraries } = options
  const programs = await MemberProgram.startAll(suite, libraries)
  const client = new TestClient(bootstrap)
  try {
    await Promise.all([
      featureChecks(suite, programs, { bootstrap, client }),
      withFailover && suite.attempt('groups: the cluster', () => failoverChecks(suite, programs)),
    ])
  } finally {
    await client.close()
    await Promise.all(programs.map(({ child }) => child.stop()))
  }
}
