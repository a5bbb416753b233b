/**
 * Upgrades a state machine while other instances commit to its log.
 *
 * An upgrade counts only at the offset at which `migrate` was tried, so an upgrade whose `migrate`
 * throws never takes effect. If another commit takes that offset, the record that came too late
 * asks all instances to pause their commits, and the next attempt finds the log quiet. Only
 * progress depends on the pause.
 */
import { LogError } from '#storage/log'
import { encodeUpgrade } from '#libraries/state-machine'
import type { AppliedState } from '#libraries/state-machine'
import type { LogStorage } from './storage/open.ts'

const ATTEMPTS_MAX = 10
const PAUSE_MS = { min: 1000, max: 20_000 }
const BACKOFF_MS = 20

export interface UpgradeHost {
  readonly storage: LogStorage
  readonly applied: AppliedState
  /** Applies all that is confirmed. */
  catchUp(): Promise<void>
  /** Called with the offset of each attempt, before it is applied. */
  readonly onStored: (offset: number) => void
}

/** Resolves when the log has this version. Rejects with LogError. */
export async function upgradeLog(host: UpgradeHost, version: number): Promise<void> {
  const { storage, applied, onStored } = host
  const { client, topic } = storage.records
  for (let attempt = 1; ; attempt++) {
    const startMs = client.nowMs()
    await host.catchUp()
    if (applied.version >= version) return
    if (attempt > ATTEMPTS_MAX) {
      const message = `Cannot upgrade '${topic.name}' to version ${version}: other commits came first ${ATTEMPTS_MAX} times. Stop the writers that do not use a state machine, and try again`
      throw new LogError('CONFLICT', message)
    }
    const at = applied.end
    applied.tryUpgrade(version)
    const pauseMs = Math.min(PAUSE_MS.max, Math.ceil(PAUSE_MS.min + 4 * (client.nowMs() - startMs)))
    const offset = await storage.writer.commit([encodeUpgrade({ version, at, pauseMs })], {
      onStored,
    })
    // Commits in flight arrive meanwhile. The jitter separates instances that upgrade at once.
    if (offset !== at)
      await client.sleep(BACKOFF_MS * attempt * (1 + 2 * client.io.entropy.random()))
  }
}
