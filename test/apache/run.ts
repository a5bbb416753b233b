/**
 * `npm run test:apache`: Apache Kafka 4.3.1 and 4.4.0 as client, oracle and peer, from its own jars, which the suite fetches
 * through Maven. README.md lists the parts and options.
 */
import { parseArgs } from 'node:util'

import { ApacheNode, kafkaJars } from '../harness/apache.ts'
import type { Settings } from '../harness/broker.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { hasProgram } from '../harness/processes.ts'
import { runSuite, type Suite } from '../harness/suite.ts'
import { expectEqual } from '../clients/records.ts'
import { adminChecks } from './single-node/admin.ts'
import { apacheCluster, clusterSettings, type Cluster } from './cluster/nodes.ts'
import { clusterChecks } from './cluster/checks.ts'
import { dumpChecks, type MortalBroker } from './directory/dump.ts'
import { exchangeChecks, leavingCheck } from './directory/exchange.ts'
import { moveHandoverCheck } from './directory/moves.ts'
import { restoredCheck } from './directory/restored.ts'
import { diskChecks } from './disks/checks.ts'
import { exactlyOnceChecks } from './exactly-once/checks.ts'
import { groupChecks } from './single-node/groups.ts'
import { groupKindChecks } from './groups/checks.ts'
import { mixedQuorumChecks } from './mixed/quorum.ts'
import { shortReplicaCheck } from './mixed/short-replica.ts'
import { newestChecks } from './newest/checks.ts'
import { recordChecks } from './single-node/records.ts'
import { compareBytes } from './schemas/bytes.ts'
import { compareSchemas } from './schemas/fields.ts'
import { authorizationChecks } from './security/authorization.ts'
import { saslChecks } from './security/sasl.ts'
import { securedToolChecks } from './security/tools.ts'
import { thereAndBackChecks } from './mixed/there-and-back.ts'
import { tlsChecks } from './tls/checks.ts'
import { ToolHost } from './tools/tool-host.ts'
import { Tools } from './tools/tools.ts'

const { values: options } = parseArgs({
  options: {
    apache: { type: 'boolean', default: false },
    long: { type: 'boolean', default: false },
    part: { type: 'string', multiple: true },
    only: { type: 'string' },
    rounds: { type: 'string', default: '1' },
  },
})

const chosen = (part: string): boolean => options.part?.includes(part) ?? true

const ownBroker = (settings: Settings = {}): Promise<MortalBroker> =>
  options.apache ? ApacheNode.create(settings) : HighwaterNode.create({ settings })

function ownCluster(more: Settings = {}): Promise<Cluster> {
  const settings = { ...clusterSettings, ...more }
  return options.apache ? apacheCluster(settings) : HighwaterCluster.create({ settings })
}

async function toolChecks(suite: Suite, host: ToolHost): Promise<void> {
  const broker = await ownBroker()
  suite.note(`tools against ${broker.title}`)
  await broker.start()
  const tools = new Tools(broker.bootstrap, host)
  await adminChecks(suite, tools)
  await recordChecks(suite, tools)
  await groupChecks(suite, tools)
  await suite.check('the broker stops cleanly after the tools', () => broker.stop())
}

/** A second Apache Kafka in Highwater's place, for `--apache`: the same node, stopped and started. */
const peerOf = (apache: ApacheNode): Promise<MortalBroker> => {
  if (options.apache) return Promise.resolve(apache)
  const { configFile: file, bootstrap, logDir } = apache
  return HighwaterNode.create({ config: { file, bootstrap, logDir } })
}

async function schemaChecks(suite: Suite, jars: string): Promise<void> {
  await suite.check('our schemas are those in the jars', async () => {
    const { compared, differences } = await compareSchemas(jars)
    suite.note(`${compared} schemas`)
    expectEqual('differences', differences, [])
  })
  await suite.check('Apache Kafka reads and writes our messages byte for byte', async () => {
    const { compared, differences } = await compareBytes(jars)
    suite.note(`${compared} messages`)
    expectEqual('differences', differences.slice(0, 20), [])
  })
}

async function runAll(suite: Suite): Promise<void> {
  for (const program of ['java', 'mvn']) {
    if (await hasProgram(program)) continue
    suite.skip('Apache Kafka', `no ${program} here`)
    return
  }
  let jars = ''
  const fetched = await suite.attempt('fetch Apache Kafka', async () => {
    jars = await kafkaJars()
  })
  if (!fetched) return
  if (chosen('schemas')) await schemaChecks(suite, jars)
  const host = new ToolHost()
  if (chosen('tools')) await toolChecks(suite, host)
  if (chosen('tls') && !options.apache) await tlsChecks(suite, host)
  if (chosen('sasl')) await saslChecks(suite, peerOf)
  if (chosen('dump')) await dumpChecks(suite, await ownBroker(), host)
  if (chosen('exchange')) {
    await exchangeChecks(suite, host, peerOf)
    if (!options.apache) await leavingCheck(suite, host)
    if (!options.apache && options.long) await moveHandoverCheck(suite, host)
  }
  if (chosen('restore') && !options.apache) await restoredCheck(suite, host)
  if (chosen('disks') && !options.apache) await diskChecks(suite, host, options.long)
  if (chosen('cluster')) await clusterChecks(suite, await ownCluster(), host)
  if (chosen('quorum') && !options.apache) await mixedQuorumChecks(suite, host)
  if (chosen('short') && !options.apache) await shortReplicaCheck(suite)
  if (chosen('changing') && !options.apache) {
    await thereAndBackChecks(suite, host, Number(options.rounds))
  }
  if (chosen('exactly-once')) {
    await exactlyOnceChecks(suite, host, {
      isLong: options.long,
      newBroker: ownBroker,
      newCluster: ownCluster,
    })
  }
  if (chosen('security')) {
    await securedToolChecks(suite, host, peerOf)
    await authorizationChecks(suite)
  }
  if (chosen('newest') && !options.apache) await newestChecks(suite, host)
  if (chosen('groups')) await groupKindChecks(suite, host, options)
  await host.stop()
}

await runSuite('Apache Kafka', { only: options.only }, runAll)
