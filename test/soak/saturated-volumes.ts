/**
 * Three sound volumes with equal limits get more than they can write: six partitions, of which three
 * flush. No partition and no quorum may change its leader.
 *
 *     node test/soak/saturated-volumes.ts [--seconds 600] [--mb-per-second 8]
 *
 * The limit is low, so that on two cores the volumes are saturated before the CPU is.
 */
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { describeQuorum } from '#client/admin'
import { installConfluentKafka } from '../clients/install.ts'
import type { TestClient } from '../harness/client.ts'
import { required } from '../harness/install.ts'
import { run } from '../harness/processes.ts'
import { CLOUD_LIMITS } from '../harness/volume.ts'
import { countOf, numberFlag } from './flags.ts'
import type { Note } from './rounds.ts'
import { NODE_IDS, withVolumeCluster } from './volume-cluster.ts'

const TOPICS = ['flushed', 'unflushed']
const MIB = 1024 * 1024
/** These keep the volumes from filling up. */
const RETENTION = {
  'log.segment.bytes': String(64 * MIB),
  'log.retention.bytes': String(64 * MIB),
  'log.retention.check.interval.ms': '5000',
  'log.segment.delete.delay.ms': '1000',
}
/** A volume that has used less of its limit was not saturated. */
const USE_MIN = 0.7

export async function saturateVolumes(
  { seconds, mbPerSecond }: { readonly seconds: number; readonly mbPerSecond: number },
  note: Note,
): Promise<void> {
  const [python = ''] = await required(installConfluentKafka())
  const options = { limits: { ...CLOUD_LIMITS, mbPerSecond }, settings: RETENTION }
  await withVolumeCluster(options, async ({ cluster, volumes, client }) => {
    const assignments = NODE_IDS.map((id) => [id, ...NODE_IDS.filter((other) => other !== id)])
    for (const topic of TOPICS) {
      const configs = { 'flush.before.ack': String(topic === 'flushed') }
      await client.createTopic(topic, { assignments, configs })
    }
    const totalBytes = (): number => volumes.reduce((sum, it) => sum + it.counts().bytes, 0)
    const [before, startBytes, startMs] = [await leadersOf(client), totalBytes(), Date.now()]
    const script = join(import.meta.dirname, 'saturated-volumes-load.py')
    const load = await run(python, [script, cluster.bootstrap, String(seconds)], {
      timeoutMs: (seconds + 180) * 1000,
    })
    const allowedBytes = volumes.length * mbPerSecond * 1000 * (Date.now() - startMs)
    const use = (totalBytes() - startBytes) / allowedBytes
    const after = await leadersOf(client)
    await note(`${load.stdout.trim()}. The volumes used ${Math.round(100 * use)}% of their limit`)
    await note(`Leaders and epochs before: ${before}\nand after: ${after}`)
    const events = cluster.eventsBetween(startMs, Date.now())
    await note(
      events
        .filter((it) => / (broker|controller|disk|isr|log\.dir|partition|quorum)\./.test(it))
        .join('\n'),
    )
    if (after !== before) throw new Error('A leader has changed')
    if (load.code !== 0) throw new Error(`The load has failed: ${load.stderr.slice(-2_000)}`)
    if (use < USE_MIN) throw new Error('The load has not saturated the volumes')
  })
}

/** With their epochs, which also show a leader that has gone and come back. */
async function leadersOf(client: TestClient): Promise<string> {
  const { topics } = await client.metadata(TOPICS)
  return [await describeQuorum(client), ...topics.flatMap(({ partitions }) => partitions)]
    .map(({ leaderId, leaderEpoch }) => `${leaderId}@${leaderEpoch}`)
    .join(' ')
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: { seconds: numberFlag(600), 'mb-per-second': numberFlag(8) },
  })
  const [seconds, mbPerSecond] = [countOf(values, 'seconds'), countOf(values, 'mb-per-second')]
  await saturateVolumes({ seconds, mbPerSecond }, console.log)
}
