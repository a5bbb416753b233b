/** What skipped time needs from inside the brokers about consumer and share groups. */
import { renewSession } from '../../coordinators/groups/index.ts'
import type { GroupCoordinator } from '../../coordinators/groups/index.ts'
import type { GroupSettings } from '../../metadata/index.ts'
import type { Nodes } from './nodes.ts'

/** After a lock has ended, the record's new state is stored. */
const STORE_MS = 100

export class RunningGroups {
  readonly #nodes: Nodes

  constructor(nodes: Nodes) {
    this.#nodes = nodes
  }

  /** 0 if no broker runs. */
  sessionMsOf(kind: 'consumer' | 'share', groupId: string): number {
    return this.#settingsOf(groupId)?.get(`${kind}.session.timeout.ms`) ?? 0
  }

  /** Only the broker that coordinates the group takes notice. */
  renewSession(groupId: string, memberId: string): void {
    for (const groups of this.#coordinators) void renewSession(groups, groupId, memberId)
  }

  /** The world time that must pass until all locks that members hold now have ended. */
  longestLockMs(): number {
    let longestMs = 0
    for (const { membership } of this.#nodes.all) {
      for (const { groupId, acquired } of membership?.shares?.census() ?? []) {
        const lockMs = this.#settingsOf(groupId)?.get('share.record.lock.duration.ms') ?? 0
        if (acquired > 0) longestMs = Math.max(longestMs, lockMs + STORE_MS)
      }
    }
    return longestMs
  }

  #settingsOf(groupId: string): GroupSettings | undefined {
    return this.#coordinators[0]?.options.config.settingsOf(groupId)
  }

  get #coordinators(): GroupCoordinator[] {
    return this.#nodes.all.flatMap(({ membership }) => membership?.groups ?? [])
  }
}
