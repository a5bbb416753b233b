/**
 * `npm run test:clients`: real Kafka clients against a Highwater node, unchanged. They are installed by the suite.
 *
 * Options: `--bootstrap HOST:PORT` checks a broker that runs already; `--apache` checks Apache Kafka itself, which
 * shows that the checks are right; `--client NAME` runs one client; `--only TEXT` runs the checks with TEXT in their name;
 * `--security` runs only the checks on a secured cluster. `--only groups:` runs those of groups/checks.ts.
 */
import { join } from 'node:path'
import { parseArgs } from 'node:util'

import { ApacheNode } from '../harness/apache.ts'
import { foreignBroker, type Broker } from '../harness/broker.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { runSuite, type Suite } from '../harness/suite.ts'
import { killNine } from '../soak/kill-nine.ts'
import { powerCut, powerModes } from '../soak/power-cut.ts'
import { powerCutCluster } from '../soak/power-cut-cluster.ts'
import type { ClientContext } from './context.ts'
import { corpusStartMs, makeCorpus, withoutNullHeaders, writeCorpus } from './corpus.ts'
import { groupChecks } from './groups/checks.ts'
import * as java from './java/checks.ts'
import * as kcat from './kcat.ts'
import * as kafkajs from './kafkajs/checks.ts'
import { programs } from './program.ts'
import { securityChecks } from './security/checks.ts'

/** One client's checks, and its reading of what all clients wrote. */
interface ClientChecks {
  readonly client: string
  run(context: ClientContext): Promise<void>
  readCorpora?(context: ClientContext): Promise<void>
}

/** The short form of test/soak/kill-nine.ts. */
const shortKillNine = { rounds: 5, secondsMax: 120, rate: 3000, seed: 5 }
/** The short form of test/soak/power-cut.ts and power-cut-cluster.ts. */
const shortPowerCut = { rounds: 3, secondsMax: 60, rate: 1500, seed: 5 }

const { values: options } = parseArgs({
  options: {
    bootstrap: { type: 'string' },
    apache: { type: 'boolean', default: false },
    client: { type: 'string', multiple: true },
    security: { type: 'boolean', default: false },
    only: { type: 'string' },
  },
})

async function makeBroker(): Promise<Broker> {
  if (options.bootstrap !== undefined) return foreignBroker(options.bootstrap)
  const settings = { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': '200' }
  return options.apache ? ApacheNode.create(settings) : HighwaterNode.create({ settings })
}

async function chosenClients(): Promise<ClientChecks[]> {
  const isChosen = (client: string): boolean => options.client?.includes(client) ?? true
  // Loaded only when chosen: it needs Node 22.22 or 24.6, and the other clients also run on older ones.
  const platformatic = isChosen('@platformatic/kafka')
    ? [await import('./platformatic/checks.ts')]
    : []
  return [kcat, kafkajs, ...platformatic, ...programs, java].filter(({ client }) =>
    isChosen(client),
  )
}

async function checkSideBySide(clients: ClientChecks[], context: ClientContext): Promise<void> {
  await Promise.all(clients.map((client) => client.run(context)))
  await Promise.all(clients.flatMap((client) => client.readCorpora?.(context) ?? []))
}

async function runAll(suite: Suite): Promise<void> {
  const broker = await makeBroker()
  suite.note(`against ${broker.title}`)
  if (options.bootstrap === undefined) await broker.start()
  const folder = temporaryFolder('clients')
  const records = makeCorpus(corpusStartMs())
  const context: ClientContext = {
    suite,
    bootstrap: broker.bootstrap,
    corpus: writeCorpus(join(folder, 'corpus.json'), records),
    corpusWithoutNullHeaders: writeCorpus(
      join(folder, 'corpus-without-null-headers.json'),
      withoutNullHeaders(records),
    ),
    corpusTopics: [],
  }
  const chosen = await chosenClients()
  // The checks mostly wait, and each has its own topics and groups.
  await Promise.all([
    checkSideBySide(chosen, context),
    groupChecks(suite, {
      bootstrap: broker.bootstrap,
      withFailover: options.bootstrap === undefined && !options.apache,
      libraries: options.client,
    }),
  ])
  if (options.bootstrap === undefined) {
    await suite.check('the broker stops cleanly after all this', () => broker.stop())
  }
  if (options.client === undefined && options.bootstrap === undefined && !options.apache) {
    if (options.only === undefined) await securityChecks(suite)
    await killNine(suite, await HighwaterNode.create(), shortKillNine)
    for (const mode of powerModes) await powerCut(suite, { ...shortPowerCut, mode, flushMs: 0 })
    await powerCutCluster(suite, { ...shortPowerCut, mode: 'flush' })
  }
}

if (!options.security) await runSuite('clients', { only: options.only }, runAll)
else if (options.apache || (options.only ?? options.bootstrap) !== undefined) {
  throw new Error('Cannot use --security with another option than --client')
} else await runSuite('clients', {}, (suite) => securityChecks(suite, options.client))
