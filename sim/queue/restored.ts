/**
 * Restores the busiest point on one new node. There a program adds every custom job id again, as
 * one would that cannot know which of its jobs the point has. In a third of the runs the jobs are
 * deleted first, as if the point were inexact.
 */
import { present } from '#foundation/base'
import { ArchiveReader } from '#storage/archive'
import type { ClusterClient } from '#client'
import { deleteRecords } from '#client/admin'
import { partitionsOf } from '#client/offsets'
import { JobQueue } from '#libraries/queue'
import { restoreNode } from '#operations/backup/restore'
import { readRestoreNode } from '#app/node'
import { plansOn } from '../backup/scene.ts'
import { Cluster, CLUSTER_ID } from '../cluster/cluster.ts'
import { calmCluster } from '../cluster/profile.ts'
import { Violation } from '../violation.ts'
import type { Backup } from './backup.ts'
import { SCHEDULE } from './due-times.ts'
import { lettersOf, whatWaits } from './inspector.ts'
import type { Ledger } from './ledger.ts'
import { propertiesOf } from './profile.ts'
import { LAYOUT } from './scene.ts'
import type { Scene } from './scene.ts'

/** No job of the original cluster has this value. */
const ADDED_AGAIN = -1

export async function checkRestored(scene: Scene, ledger: Ledger, backup: Backup): Promise<void> {
  const { world, profile } = scene
  const settings = Object.fromEntries(propertiesOf({ ...profile.queue, hasBackup: false }))
  const plans = plansOn('restored', calmCluster(1, settings).nodes)
  const site = new Cluster(world, { nodes: plans, disk: {} })
  const { machine } = present(site.nodes[0], 'a site has a node')
  const { id, properties } = present(plans[0], 'a node has a plan')
  const { io } = machine.process('restore')
  if (backup.readings.size === 0) return
  const reader = await ArchiveReader.open(io, backup.store.copy(), { id: CLUSTER_ID })
  const exactIds = (await reader.points()).filter((it) => it.isExact).map((it) => it.id)
  const readingOf = (point: string) => present(backup.readings.get(point), 'a point has a reading')
  const pointId = exactIds.sort((a, b) => readingOf(a).newIdCount - readingOf(b).newIdCount).at(-1)
  if (pointId === undefined) return
  const node = readRestoreNode([{ origin: 'file', properties }])
  await restoreNode(io, reader, { pointId, node, brokers: [{ id }] })
  // The program below repeats no call.
  Object.assign(world.network.options, { cutChance: 0, stallChance: 0 })
  site.start()
  await scene.until(() => (site.isUp ? null : 'the restored node is down'))

  const process = machine.process('app')
  const client = scene.clientOn(process, undefined, undefined, plans)
  const losesJobs = profile.seed % 3 === 0
  const { runs, known } = await addAgainAndDrain(scene, client, ledger.customIds, losesJobs)
  const letters = await lettersOf(client)
  for (const letter of letters) ledger.checkLetter(letter)
  const dead = new Set(letters.map(({ job }) => job.id))
  const { settledIds, newIdCount } = readingOf(pointId)
  for (const own of ledger.customIds) {
    const count = runs.get(own)?.size ?? 0
    if (losesJobs && ledger.mayHaveTwoJobs(own)) continue
    if (
      !losesJobs &&
      known.has(own) &&
      runs.get(own)?.has(ADDED_AGAIN) &&
      !ledger.mayHaveTwoJobs(own)
    )
      throw new Violation('restored id', `point ${pointId} has '${own}' without its job`)
    const isLost = count === 0 && !settledIds.has(own) && !dead.has(own)
    if (isLost || (count > 1 && !ledger.mayHaveTwoJobs(own))) {
      throw new Violation('restored id', `after point ${pointId}, '${own}' runs as ${count} jobs`)
    }
  }
  scene.count(newIdCount > 0 ? 'restores of a busy queue' : 'restores of a quiet queue')
  process.kill()
  site.kill()
}

/** Returns the values with which each id has run, and the ids that had a row before. */
async function addAgainAndDrain(
  scene: Scene,
  client: ClusterClient,
  ids: ReadonlySet<string>,
  losesJobs: boolean,
): Promise<{ runs: Map<string, Set<number>>; known: Set<string> }> {
  const queue = await JobQueue.open<number>(client, LAYOUT.name, {
    report: ({ code, message }) => {
      // The point may have a job in its last allowed delivery. The caller checks each dead letter.
      if (code !== 'JOB_DEAD') scene.world.fail(new Violation('error', `${code}: ${message}`))
    },
  })
  await queue.removeSchedule(SCHEDULE)
  await queue.resume()
  const rows = await Promise.all(Array.from(ids, (id) => queue.get(id)))
  if (losesJobs) {
    const partitions = await partitionsOf(client, [LAYOUT.name, LAYOUT.delayed], null)
    await deleteRecords(
      client,
      partitions.map((it) => ({ ...it, newStart: -1 })),
    )
    scene.count('restores without jobs')
  }
  await Promise.all(Array.from(ids, (id) => queue.add(ADDED_AGAIN, { id })))
  const runs = new Map<string, Set<number>>()
  queue.work(({ id, value }) => void runs.set(id, (runs.get(id) ?? new Set<number>()).add(value)), {
    concurrency: 10,
  })
  await scene.until(() => whatWaits(client, [LAYOUT.name, LAYOUT.delayed]), 700)
  return { runs, known: new Set(rows.flatMap((it) => it?.id ?? [])) }
}
