/**
 * Counts the failovers after which librdkafka hangs in `send_offsets_to_transaction`. Three nodes run
 * in network namespaces, and the group's coordinator gets no packet from the others for 20 s. A
 * producer hangs if it commits nothing in the next 20 s. Needs root, iproute2 and nftables. Exits
 * with 1 after a hang.
 *
 *     node test/soak/hung-producers.ts [--rounds 10] [--rate 2] [--checkout DIR]
 */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'

import { installConfluentKafka } from '../clients/install.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { MAIN } from '../harness/command.ts'
import { required } from '../harness/install.ts'
import { HostNetwork } from '../harness/network.ts'
import { fewCoordinators } from '../harness/transactions.ts'
import { countOf, numberFlag } from './flags.ts'
import { Load } from './kill-load.ts'
import { needNetwork } from './needs.ts'
import { commandSourceIn } from '../harness/checkouts.ts'

const CUT_MS = 20_000
const NODES = [1, 2, 3]

async function hangsInFailover(network: HostNetwork, load: Load): Promise<boolean> {
  load.say('coordinator')
  const to = Number((await load.answer())['id'])
  const undo = await network.drop(NODES.filter((id) => id !== to).map((from) => ({ from, to })))
  await sleep(CUT_MS)
  await undo()
  load.say('report')
  const report = await load.answer()
  console.log(`node ${to}: ${JSON.stringify(report)}`)
  return (report['hung'] as string[]).length > 0
}

const { values } = parseArgs({
  options: { rounds: numberFlag(10), rate: numberFlag(2), checkout: { type: 'string' } },
})
const rounds = countOf(values, 'rounds')
const script = join(import.meta.dirname, 'hung-producers-load.py')
const options = { rate: countOf(values, 'rate'), seed: 0, script }
await needNetwork()
const python = await required(installConfluentKafka())
const network = await HostNetwork.create(NODES.length)
const cluster = await HighwaterCluster.create({
  // Leaders return to their nodes, so that the coordinators stay spread over all three.
  settings: { ...fewCoordinators, 'leader.imbalance.check.interval.seconds': '1' },
  placeOf: (id) => network.placeOf(id),
  program: values.checkout === undefined ? MAIN : commandSourceIn(values.checkout),
})
try {
  await cluster.start()
  let hangs = 0
  for (let round = 0; round < rounds; round++) {
    const load = new Load([...network.clients, ...python], cluster.bootstrap, options)
    if (await hangsInFailover(network, load)) hangs += 1
    await load.stop()
  }
  console.log(`A producer hung in ${hangs} of ${rounds} failovers`)
  if (hangs > 0) process.exitCode = 1
} finally {
  await Promise.all(cluster.nodes.map((node) => node.kill()))
  await network.close()
}
