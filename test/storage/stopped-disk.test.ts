/**
 * A node on two log dirs, one of whose devices stops. It goes on when the test says so, and that only after everything else has been answered: a loop that waits
 * for the device would wait for ever.
 *
 * @module-tag ci
 */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { createTopic } from '#client/admin'
import { connectTo } from '../harness/client.ts'
import { FaultyDisk } from '../harness/faulty-disk.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { Metrics } from '../harness/metrics.ts'
import { NumberedRecords } from '../harness/numbered-records.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'

const TOPIC = 'slow'
const PARTITIONS = [0, 1, 2, 3]
const LATE_BYTES = 100_000

let node: HighwaterNode
let records: NumberedRecords

beforeEach(async ({ skip }) => {
  const obstacle = await FaultyDisk.obstacle()
  if (obstacle !== null) skip(obstacle)
  return async () => {
    records.close()
    if (node.child.running) await node.kill()
  }
})

describe('a device that stops', () => {
  test.for([
    { flushBeforeAck: 'true', acks: -1 },
    { flushBeforeAck: 'false', acks: 1 },
  ] as const)(
    'holds up nobody but those who write there: flush.before.ack=$flushBeforeAck',
    async ({ flushBeforeAck, acks }) => {
      const root = temporaryFolder('stopped-disk')
      const [well = '', slow = ''] = ['well', 'slow'].map((name) => join(root, name))
      const disk = await FaultyDisk.create(slow)
      const [httpPort = 0] = await freePorts(1)
      const settings = {
        'log.dirs': `${well},${slow}`,
        'metadata.log.dir': well,
        'log.flush.before.ack': flushBeforeAck,
        // So that there is a flush that has to wait, also without those that acknowledgements need.
        'log.flush.interval.ms': '100',
        'http.listener': `127.0.0.1:${httpPort}`,
      }
      node = await HighwaterNode.create({ settings, env: disk.env })
      await node.start()
      const port = Number(node.bootstrap.split(':')[1])
      records = new NumberedRecords(port, TOPIC, PARTITIONS.length)
      await records.create({})
      // Enough for the journal to be there.
      for (let i = 0; i < 30; i++) {
        await Promise.all(PARTITIONS.map((partition) => records.produce(partition, acks)))
      }
      const names = readdirSync(slow)
      const stopped = PARTITIONS.filter((partition) => names.includes(`${TOPIC}-${partition}`))
      const others = PARTITIONS.filter((partition) => !stopped.includes(partition))
      expect(stopped).toHaveLength(2)

      disk.stop()
      const probe = await connectTo(port)
      let answered = 0
      const late: Promise<number>[] = []
      for (let i = 0; i < 50; i++) {
        for (const partition of stopped) {
          const sent = records.produce(partition, acks, LATE_BYTES)
          late.push(sent)
          void sent.then(() => (answered += 1))
        }
        for (const partition of others) expect(await records.produce(partition, acks)).toBe(0)
        for (const partition of stopped) {
          expect(await records.read(partition, 0, probe)).not.toHaveLength(0)
        }
        await Metrics.of(httpPort)
      }
      await createTopic(probe, { name: 'made-meanwhile', partitions: 4 })
      probe.close()
      expect(answered).toBeLessThan(late.length)

      disk.heal()
      expect(new Set(await Promise.all(late))).toEqual(new Set([0]))
      for (const partition of PARTITIONS) expect(await records.produce(partition, acks)).toBe(0)
      expect(await records.missing()).toEqual([])
      await node.kill()
      await node.start()
      await records.connect()
      expect(await records.missing()).toEqual([])
    },
  )
})
