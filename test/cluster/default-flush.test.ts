/**
 * Whether real nodes with default settings have flushed a record when they acknowledge it.
 * `soak/power-cut-groups.ts` cuts their power.
 *
 * @module-tag ci
 */
import { expect, onTestFinished, test } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { Metrics } from '../harness/metrics.ts'
import { freePorts } from '../harness/processes.ts'

/** A background flush may come between an acknowledgement and the look, but not each time. */
const RECORDS = 10

/** For each record, how many of the three nodes have it on disk right after its acknowledgement. */
async function disksAtAck(hasRacks: boolean): Promise<number[]> {
  const httpPorts = await freePorts(3)
  const cluster = await HighwaterCluster.create({
    hasDefaults: true,
    settings: longTimeouts,
    settingsOf: (id) => ({
      'http.listener': `127.0.0.1:${httpPorts[id - 1]}`,
      ...(hasRacks && { 'broker.rack': `rack-${id}` }),
    }),
  })
  await cluster.start()
  onTestFinished(() => cluster.stop())
  const run = async (command: string, stdin = '') => {
    const args = [...command.split(' '), '-b', cluster.bootstrap]
    expect(await highwater(args, { stdin })).toMatchObject({ code: 0 })
  }
  const durableEnds = async () => {
    const nodes = await Promise.all(httpPorts.map((port) => Metrics.of(port)))
    const labels = { topic: 'orders', partition: '0' }
    return nodes.flatMap((it) => it.value('highwater_durability_durable_end', labels) ?? [])
  }
  await run('cluster health --nodes 3 --wait 2m')
  await run('topic create orders')
  await eventually('three replicas', async () => (await durableEnds())[2])
  const disks: number[] = []
  for (let offset = 0; offset < RECORDS; offset++) {
    await run('produce orders --acks all', 'tea\n')
    disks.push((await durableEnds()).filter((end) => end > offset).length)
  }
  return disks
}

test('without racks, acks=all is answered when three disks have the record', async () => {
  expect(new Set(await disksAtAck(false))).toEqual(new Set([3]))
})

test('with three racks, acks=all is answered before any disk has the record', async () => {
  expect(await disksAtAck(true)).toContain(0)
})
