/**
 * npm run bench -- [--only CASE,...] [--apache] [--peers] [--against FOLDER]... [--seconds N] [--rounds N] [--loads REGEX] [--nodes 1,3] [--disk local|volume] [--settings default,tuned] [--warm-seconds N] [--backlog-mb N] [--waiting-jobs N] [--state-mb N] [--versions N,...] [--idle-partitions N] [--busy-loops N] [--brief] [--json FILE] [--no-build]
 *
 * Every figure stands beside a floor program or a peer of the same run: machines differ and are noisy, ratios hold.
 * bench/README.md explains the options and the rows.
 */
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { kafkaJars } from '../test/harness/apache.ts'
import { endAllChildren, runOk } from '../test/harness/processes.ts'
import { tuningNamed } from './calls/loads.ts'
import { backupPointsCase } from './cases/backup-points.ts'
import { backupRestoreCase } from './cases/backup-restore.ts'
import { backupCase } from './cases/backup.ts'
import { burstCase } from './cases/burst.ts'
import { callsCase } from './cases/calls.ts'
import { cleaningCase } from './cases/cleaning.ts'
import { clientsCase } from './cases/clients.ts'
import { clusterTransactionsCase } from './cases/cluster-transactions.ts'
import { clusterCase } from './cases/cluster.ts'
import { commandsCase } from './cases/commands.ts'
import { commitCase } from './cases/commit.ts'
import { coordinatorCase } from './cases/coordinator.ts'
import { countingCase } from './cases/counting.ts'
import { dayCase } from './cases/day.ts'
import { embeddedCase } from './cases/embedded.ts'
import { fetchCase } from './cases/fetch.ts'
import { firstJobCase } from './cases/first-job.ts'
import { idleCase } from './cases/idle.ts'
import { inboxCase } from './cases/inbox.ts'
import { javaCase } from './cases/java.ts'
import { joinCase } from './cases/join.ts'
import { layersCase } from './cases/layers.ts'
import { limitCase } from './cases/limit.ts'
import { membersCase } from './cases/members.ts'
import { memoryCase, partitionsCase } from './cases/memory.ts'
import { neighboursCase } from './cases/neighbours.ts'
import { openCase } from './cases/open.ts'
import { overloadCase } from './cases/overload.ts'
import { produceCase } from './cases/produce.ts'
import { queueIdsCase } from './cases/queue-ids.ts'
import { queueCase } from './cases/queue.ts'
import { recoveryCase } from './cases/recovery.ts'
import { registryCase } from './cases/registry.ts'
import { replicatedCase } from './cases/replicated.ts'
import { scrapeCase } from './cases/scrape.ts'
import { shareCase } from './cases/share.ts'
import { slowElectionCase } from './cases/slow-election.ts'
import { resultsCase, resultsRestartCase } from './cases/results.ts'
import { snapshotCase } from './cases/snapshot.ts'
import { startCase } from './cases/start.ts'
import { storeCase } from './cases/store.ts'
import { testingCase } from './cases/testing.ts'
import { tlsCase } from './cases/tls.ts'
import { transactionsCase } from './cases/transactions.ts'
import { volumeCase } from './cases/volume.ts'
import type { BenchOptions } from './lib/options.ts'
import { Table } from './lib/table.ts'

type Case = (table: Table, options: BenchOptions) => Promise<void>

/** For a comparison with Apache Kafka, which runs only with `--apache`. */
function withApache(run: Case): Case {
  return (table, options) => (options.apache ? run(table, options) : Promise.resolve())
}

const CASES: Readonly<Record<string, Case>> = {
  day: dayCase,
  limit: limitCase,
  calls: callsCase,
  layers: layersCase,
  clients: clientsCase,
  commands: commandsCase,
  start: startCase,
  'first-job': firstJobCase,
  memory: memoryCase,
  partitions: partitionsCase,
  produce: (table, options) => produceCase(table, { ...options, flush: false }),
  flush: (table, options) => produceCase(table, { ...options, flush: true }),
  commit: commitCase,
  fetch: fetchCase,
  recovery: recoveryCase,
  open: openCase,
  snapshot: snapshotCase,
  results: resultsCase,
  'results-restart': resultsRestartCase,
  embedded: embeddedCase,
  replicated: replicatedCase,
  store: storeCase,
  counting: countingCase,
  inbox: inboxCase,
  volume: volumeCase,
  queue: queueCase,
  'queue-ids': queueIdsCase,
  registry: registryCase,
  testing: testingCase,
  tls: tlsCase,
  neighbours: neighboursCase,
  idle: idleCase,
  scrape: scrapeCase,
  members: membersCase,
  backup: backupCase,
  'backup-points': backupPointsCase,
  'backup-restore': backupRestoreCase,
  overload: overloadCase,
  burst: burstCase,
  'slow-election': slowElectionCase,
  'cluster-transactions': clusterTransactionsCase,
  java: withApache(javaCase),
  cluster: withApache(clusterCase),
  transactions: withApache(transactionsCase),
  cleaning: withApache(cleaningCase),
  coordinator: withApache(coordinatorCase),
  join: withApache(joinCase),
  share: withApache(shareCase),
}

/** `burst`, `clients`, `commands` and `day` need librdkafka, `calls` and `counting` Java, `layers` perf, and `store` and `volume` root, so they run only when named. */
const DEFAULT_CASES = Object.keys(CASES).filter(
  (name) =>
    ![
      'burst',
      'calls',
      'clients',
      'commands',
      'counting',
      'day',
      'layers',
      'store',
      'volume',
    ].includes(name),
)

/** Without `--seconds` and `--rounds`. These cases have many loads, so their turns are short. */
const SHORT_TURNS: Readonly<Record<string, object>> = {
  calls: { seconds: 0.25 },
  day: { seconds: 2, rounds: 6 },
  embedded: { seconds: 0.2, rounds: 12 },
  layers: { seconds: 1.5, rounds: 8 },
  limit: { seconds: 1.5, rounds: 4 },
  queue: { seconds: 1 },
  replicated: { seconds: 1 },
  store: { seconds: 3 },
  volume: { seconds: 1 },
  registry: { seconds: 1, rounds: 4 },
}

const { values } = parseArgs({
  options: {
    apache: { type: 'boolean', default: false },
    peers: { type: 'boolean', default: false },
    brief: { type: 'boolean', default: false },
    json: { type: 'string' },
    'no-build': { type: 'boolean', default: false },
    against: { type: 'string', multiple: true, default: [] },
    only: { type: 'string', default: DEFAULT_CASES.join(',') },
    seconds: { type: 'string' },
    rounds: { type: 'string' },
    loads: { type: 'string', default: '.*' },
    nodes: { type: 'string', default: '1' },
    disk: { type: 'string', default: 'local' },
    settings: { type: 'string', default: 'default,tuned' },
    'warm-seconds': { type: 'string', default: '180' },
    'backlog-mb': { type: 'string', default: '500' },
    'waiting-jobs': { type: 'string', default: '1000000' },
    'state-mb': { type: 'string', default: '100' },
    versions: { type: 'string', default: '1000,10000' },
    'idle-partitions': { type: 'string', default: '10000' },
    'busy-loops': { type: 'string', default: '0' },
  },
})
if (values.disk !== 'local' && values.disk !== 'volume')
  throw new Error(`--disk ${values.disk}: allowed are local and volume`)
if (values.disk === 'volume' && values.only !== 'calls' && values.only !== 'limit')
  throw new Error('--disk volume: allowed only with --only calls or --only limit')
const options: Omit<BenchOptions, 'rounds' | 'durationMs'> = {
  apache: values.apache,
  peers: values.peers,
  brief: values.brief,
  against: values.against.map((folder) => resolve(folder)),
  idlePartitions: Number(values['idle-partitions']),
  busyLoops: Number(values['busy-loops']),
  loads: values.loads,
  nodes: values.nodes.split(',').map(Number),
  disk: values.disk,
  tunings: [...new Set(values.settings.split(','))].map(tuningNamed),
  warmUpMsMax: Number(values['warm-seconds']) * 1000,
  backlogBytes: Number(values['backlog-mb']) * 1e6,
  waitingJobs: Number(values['waiting-jobs']),
  stateBytes: Number(values['state-mb']) * 1e6,
  versionCounts: values.versions.split(',').map(Number),
}
if (options.nodes.some((count) => count !== 1 && count !== 3))
  throw new Error(`--nodes ${values.nodes}: allowed are 1, 3 and 1,3`)
if (!(options.warmUpMsMax >= 0))
  throw new Error(`--warm-seconds ${values['warm-seconds']}: need a number from 0 on`)
if (!(options.backlogBytes > 0))
  throw new Error(`--backlog-mb ${values['backlog-mb']}: need a number above 0`)
if (!(options.stateBytes > 0))
  throw new Error(`--state-mb ${values['state-mb']}: need a number above 0`)
if (!Number.isInteger(options.waitingJobs) || options.waitingJobs < 1)
  throw new Error(`--waiting-jobs ${values['waiting-jobs']}: need a whole number from 1 on`)
if (options.versionCounts.some((count) => !Number.isInteger(count) || count < 1))
  throw new Error(`--versions ${values.versions}: need whole numbers from 1 on`)
if (!Number.isInteger(options.idlePartitions) || options.idlePartitions < 1)
  throw new Error(`--idle-partitions ${values['idle-partitions']}: need a whole number from 1 on`)
if (!Number.isInteger(options.busyLoops) || options.busyLoops < 0)
  throw new Error(`--busy-loops ${values['busy-loops']}: need a whole number from 0 on`)
const table = new Table(values.json)

// What was built before may be of other sources.
if (!values['no-build']) await runOk('npm', ['run', 'build'])
if (options.apache) await kafkaJars()
try {
  for (const name of values.only.split(',')) {
    const run = CASES[name]
    if (run === undefined)
      throw new Error(`--only ${name}: no such case, allowed are ${Object.keys(CASES).join(', ')}`)
    const { seconds, rounds } = { seconds: 4, rounds: 3, ...SHORT_TURNS[name], ...values }
    await run(table, { ...options, rounds: Number(rounds), durationMs: Number(seconds) * 1000 })
  }
} finally {
  await endAllChildren()
  table.print()
}
if (table.hasMisses) process.exitCode = 1
