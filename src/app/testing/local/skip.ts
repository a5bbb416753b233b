/**
 * Implements `time.skip`. Simulating every heartbeat of a long skip, such as eight days, would take
 * too long. So the cluster runs through the first seconds, in which sessions and locks expire, and
 * its clocks jump over the rest.
 */
import { JOB_QUEUE_CLIENT_ID } from '#client'
import type { Duration } from '../api/cluster.ts'
import { durationMs } from '../arguments.ts'
import type { LocalCluster } from './local-cluster.ts'
import { EXPIRY_CHECK_MS } from './node-config.ts'

/** Long enough for Kafka's default `replica.lag.time.max.ms`, and for an election after it. */
const FAULT_MS = 50_000
/** One expiry often starts the next: compaction first marks a tombstone, and removes it a day later. */
const JUMP_COUNT = 4
/** Kafka's default `log.retention.check.interval.ms`. Even a shorter skip ends with a check. */
const RETENTION_CHECK_MS = 300_000
const WORK_MS = EXPIRY_CHECK_MS + 100
const WORK_ROUNDS_MAX = 10

export async function skipTime(local: LocalCluster, duration: Duration): Promise<void> {
  const { stage, gateway, groups, nodes } = local
  const totalMs = Math.round(durationMs(duration))
  stage.story.add(`The test skipped ${duration}${typeof duration === 'number' ? ' ms' : ''}`)
  const faultMs = stage.faultDescriptions.length > 0 ? FAULT_MS : 0
  await gateway.noticeClosedSockets()
  // The workers of a job queue would renew their locks during the skipped time.
  const workers = gateway.members.consuming().filter((it) => it.clientId === JOB_QUEUE_CLIENT_ID)
  const lockMs = groups.longestLockMs(new Set(workers.map(({ groupId }) => groupId)))
  const neededMs = Math.max(faultMs, gateway.members.abandonedSessionMs(), lockMs)
  const runMs = Math.min(totalMs, neededMs)
  await stage.runFor(runMs)

  // Compaction spares the active segment, and only a write ends an old one. In production that
  // write would come during the skipped time.
  await stage.betweenEvents(() => nodes.all.forEach((node) => node.rollCompactedLogs(totalMs)))
  await finishDiskWork(local)

  // Outside a simulation the wall clock follows the real one, so it has not moved yet.
  let leftMs = stage.isSimulation ? totalMs - runMs : totalMs
  for (let jumps = leftMs > RETENTION_CHECK_MS ? JUMP_COUNT : 1; jumps > 0; jumps--) {
    const jumpMs = Math.ceil(leftMs / jumps)
    leftMs -= jumpMs
    await stage.betweenEvents(() => {
      stage.time.jump(jumpMs, Math.max(jumpMs, RETENTION_CHECK_MS))
      // The machines' clocks give files their modification times.
      for (const { machine } of nodes.all) machine.jumpWall(jumpMs)
    })
    await finishDiskWork(local)
  }
}

/** Runs until the disks are quiet. Busy clients can prevent that, so there is a limit. */
async function finishDiskWork({ stage, nodes }: LocalCluster): Promise<void> {
  const diskCalls = (): number =>
    nodes.all.reduce((sum, { machine }) => sum + machine.volume.operationCount, 0)
  for (let round = 0, before = -1; round < WORK_ROUNDS_MAX && before !== diskCalls(); round++) {
    before = diskCalls()
    await stage.runFor(WORK_MS)
  }
}
