/**
 * This version replays the commit journals that earlier versions have left at a crash.
 *
 * @module-tag long
 */
import { readFileSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { readJournal } from '#storage/log'
import { createTopic } from '#client/admin'
import { connectTo, fetchValues, produce } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { required } from '../harness/install.ts'
import { installCommit } from './earlier-version.ts'

const COMMITS = ['353b7be', '2f6ef72', 'bd6eeabc', 'c93a9008']
const TOPIC = 'orders'

/** The positions in the topic's segment of the entries that a replay would write. */
function journaledPositions(logDir: string): number[] {
  const { frames } = readJournal(readFileSync(join(logDir, 'highwater.journal')))
  return frames
    .flatMap(({ isNeeded, entries }) => (isNeeded ? entries : []))
    .flatMap((entry) =>
      entry.kind === 'data' && entry.name === `${TOPIC}-0` ? [entry.position] : [],
    )
}

test.each(COMMITS)(
  'records that are only in a journal of commit %s are restored',
  async (commit) => {
    const [earlier = ''] = await required(installCommit(commit))
    const node = await HighwaterNode.create({ settings: { 'log.flush.before.ack': 'true' } })
    await node.start(earlier)
    let client = await connectTo(node.bootstrap)
    const topic = await createTopic(client, { name: TOPIC, partitions: 1 })
    const acknowledged: string[] = []
    await eventually('the journal has the latest records', async () => {
      for (let count = 0; count < 20; count++) {
        const value = `record ${acknowledged.length}`
        if ((await produce(client, topic, value)) === 0) acknowledged.push(value)
      }
      return journaledPositions(node.logDir)[0]
    })
    client.close()
    await node.kill()

    // As a power cut may do: the segment loses all that the journal has.
    const positions = journaledPositions(node.logDir)
    expect(positions).not.toEqual([])
    truncateSync(
      join(node.logDir, `${TOPIC}-0`, '00000000000000000000.log'),
      Math.min(...positions),
    )
    await node.start()
    client = await connectTo(node.bootstrap)
    expect((await fetchValues(client, topic, { maxWaitMs: 25_000 })).values).toEqual(acknowledged)
    client.close()
    await node.stop()
  },
)
