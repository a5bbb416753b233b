/** `highwater start`: starts a node or a local cluster, and runs until a stop signal. */

import { resolve } from 'node:path'
import { Option } from 'commander'
import type { Command } from 'commander'
import {
  keepThreadsForOthers,
  LOGGERS,
  nodeIo,
  preventSystemdRestart,
  returnMemoryWhenIdle,
  saveCompileCache,
  systemdNotifier,
} from '#foundation/io'
import type { Threshold } from '#foundation/io'
import {
  allProperties,
  fromCommandLine,
  isInImage,
  readLogLevels,
  RefusedByPeers,
  StartGivenUp,
  startWithAddressFile,
} from '#app/node'
import type { PropertySource, RunningNode } from '#app/node'
import { collect } from '../collect.ts'
import { exitCodes, UsageError } from '../failure.ts'
import { nodeSources } from '../node-sources.ts'
import { printErr, printOut } from '../output.ts'
import { fromPortOptions, readPort } from '../port-options.ts'
import type { PortOptions } from '../port-options.ts'
import { outliveReader } from '../stdout.ts'
import { onStopSignal } from '../stop-signal.ts'

interface StartOptions extends PortOptions {
  readonly config?: string
  readonly set?: readonly string[]
  readonly logFormat?: 'json' | 'text'
  readonly logLevel?: readonly string[]
  readonly join?: string
  readonly nodeId?: string
  readonly nodes?: string
  readonly again?: string
  readonly data?: string
  readonly stopWithStdin?: boolean
}

const DAY_MS = 24 * 60 * 60 * 1000

/** Its Kafka modules wait for these words of Apache Kafka's log, and Go's cannot wait for others. */
const TESTCONTAINERS_LINE = 'For Testcontainers: Transitioning from RECOVERY to RUNNING\n'

const EXAMPLES = `
Examples:
  $ highwater start                                      Kafka on 127.0.0.1:9092, data in ./data
  $ highwater start --kafka-port 19092 --http-port 19644
  $ highwater start --config server.properties           a production configuration, as it is
  $ highwater start --set log.dirs=/srv/log --set auto.create.topics.enable=false
  $ highwater start --log-level warn,quorum=debug        little, but all of the metadata quorum
  $ highwater start --join one,two,three --node-id 2     the second of three machines; then: highwater cluster grow
  $ highwater start --nodes 3 --data ./data              a cluster on this machine: Kafka on 9092-9094, HTTP on 9644-9646
  $ highwater start --data ./data --again 2              node 2 of that cluster, after it was killed
  $ KAFKA_LOG_RETENTION_HOURS=24 highwater start         environment variables as in Kafka's images
`

export function register(program: Command): void {
  program
    .command('start')
    .description('Start a node and run until SIGTERM or SIGINT')
    .option('-c, --config <file>', 'a server.properties')
    .option(
      '-s, --set <key=value>',
      'one configuration key, which may have a unit as in 7d or 1GiB; may be repeated; wins over file and environment',
      collect,
    )
    .addOption(
      new Option(
        '--log-format <format>',
        'of the log on stderr; default: text on a terminal, else json',
      ).choices(['json', 'text']),
    )
    .option(
      '--log-level <levels>',
      'debug, info, warn or error, for all or as logger=level; a list with commas; wins over the environment (default: info)',
      collect,
    )
    .addOption(
      new Option(
        '--join <host[:port],...>',
        'the machines of a cluster, the same on each, beginning with the one that has the data (cluster.join)',
      ).conflicts(['nodes', 'again']),
    )
    .addOption(
      new Option(
        '--node-id <id>',
        "with --join: this machine's position in that list, from 1 (node.id)",
      ).conflicts(['nodes', 'again']),
    )
    .option('--nodes <count>', 'a cluster of so many nodes on this machine, a process each')
    .addOption(
      new Option(
        '--again <node>',
        'start a node of a running --nodes cluster again, with its first settings',
      ).conflicts([
        'config',
        'set',
        'logFormat',
        'logLevel',
        'nodes',
        'kafkaPort',
        'httpPort',
        'controllerPort',
        'stopWithStdin',
      ]),
    )
    .option('--data <directory>', 'where the data is kept (default: ./data)')
    .option('--kafka-port <port>', 'for clients; with --nodes, of the first node (default: 9092)')
    .option('--http-port <port>', 'for HTTP; with --nodes, of the first node (default: 9644)')
    .option('--controller-port <port>', 'with --nodes: of the first node (default: 9192)')
    .option('--stop-with-stdin', 'also stop when stdin closes, for a parent that has no signals')
    .addHelpText('after', EXAMPLES)
    .action((options: StartOptions) => start(options))
}

async function start(options: StartOptions): Promise<void> {
  if (options.again !== undefined) return startAgain(options.again, options)
  outliveReader()
  const stopped = stopRequest(options)
  try {
    if (options.nodes === undefined) await runNode(options, stopped)
    else await runLocalCluster(options.nodes, options, stopped)
  } finally {
    // An open stdin would keep the process alive.
    if (options.stopWithStdin) process.stdin.destroy()
  }
}

async function runNode(options: StartOptions, stopped: Promise<null>): Promise<void> {
  keepThreadsForOthers()
  const { logFormat } = options
  const format = logFormat === 'text' ? 'pretty' : logFormat
  const io = nodeIo(format === undefined ? {} : { telemetry: { format } })
  // The node's timers do not keep a process alive, and when it stops there comes a moment without an open socket.
  const alive = setInterval(() => {}, DAY_MS)
  const notifySystemd = systemdNotifier(io.telemetry)
  try {
    // Whoever starts the nodes of a cluster in turn must get past the first.
    const node = await startWithAddressFile(io, sourcesOf(options), stopped, {
      onWaitingForPeers: notifySystemd,
    })
    notifySystemd()
    returnMemoryWhenIdle()
    const consoleLine = node.consoleUrl === null ? '' : `Console: ${node.consoleUrl}\n`
    const registry = node.schemaRegistryUrl
    const registryLine = registry === null ? '' : `Schema registry: ${registry}\n`
    printOut(`${readyLine(node)}\n${consoleLine}${registryLine}`)
    if (isInImage(process.env)) printOut(TESTCONTAINERS_LINE)
    saveCompileCache()
    const failure = await Promise.race([stopped, node.failed])
    await node.stop()
    if (failure !== null) throw failure
  } catch (error) {
    if (error instanceof RefusedByPeers) preventSystemdRestart(io.telemetry)
    if (!(error instanceof StartGivenUp)) throw error
  } finally {
    clearInterval(alive)
  }
}

async function runLocalCluster(
  nodes: string,
  options: StartOptions,
  stopped: Promise<null>,
): Promise<void> {
  const { config, data = './data', set = [] } = options
  if (config !== undefined) {
    throw new UsageError(
      'Cannot use --config with --nodes: each node of such a cluster has its own',
    )
  }
  // A single node starts sooner without these modules.
  const { planLocalCluster } = await import('../local-cluster/plan.ts')
  const { prepareLocalCluster } = await import('../local-cluster/prepare.ts')
  const { superviseLocalCluster } = await import('../local-cluster/supervise.ts')
  // A mistake is reported once, and before anything is formatted.
  logLevelsOf(options)
  const dataDir = resolve(data)
  const given = allProperties(nodeSources(undefined, fromCommandLine(set)))
  const plan = planLocalCluster({
    nodes: Number(nodes),
    dataDir,
    kafkaPort: readPort('--kafka-port', options.kafkaPort ?? '9092'),
    httpPort: readPort('--http-port', options.httpPort ?? '9644'),
    controllerPort: readPort('--controller-port', options.controllerPort ?? '9192'),
    registryListener: given.get('schema.registry.listener'),
  })
  // A stop waits for this: a cluster with only some directories formatted could not start again.
  await prepareLocalCluster(dataDir, plan)
  const format = options.logFormat ?? (process.stderr.isTTY ? 'text' : 'json')
  const logging = { format, levels: options.logLevel ?? [] }
  process.exitCode = await superviseLocalCluster(plan, { dataDir, extra: set, logging }, stopped)
}

async function startAgain(node: string, { data = './data' }: StartOptions): Promise<void> {
  if (!/^\d{1,9}$/.test(node))
    throw new UsageError(`Cannot use --again ${node}: wanted the id of a node`)
  const { askToStart } = await import('../local-cluster/start-again.ts')
  const { isStarted, text } = await askToStart(resolve(data), Number(node))
  if (isStarted) return printOut(`${text}\n`)
  printErr(`highwater: ${text}\n`)
  process.exitCode = exitCodes.failure
}

function logLevelsOf({ logLevel = [] }: StartOptions): ReadonlyMap<string, Threshold> {
  const { levels, problems } = readLogLevels(logLevel.join(','))
  if (problems.length === 0) return levels
  throw new UsageError(
    `Cannot use --log-level: ${problems.join('; ')}. The loggers are ${LOGGERS.join(', ')}`,
  )
}

function sourcesOf(options: StartOptions): PropertySource[] {
  const { config, data, join, nodeId, set = [] } = options
  const settings = [
    ...set,
    ...(join === undefined ? [] : [`cluster.join=${join}`]),
    ...(nodeId === undefined ? [] : [`node.id=${nodeId}`]),
  ]
  const commandLine = { ...fromCommandLine(settings, data), logLevels: logLevelsOf(options) }
  const sources = nodeSources(config, commandLine)
  return [...sources, fromPortOptions(options, sources)]
}

/** The one line that says where the node is. */
function readyLine({ kafka, http, logDirs, startedInMs }: RunningNode): string {
  const addresses = kafka.map(({ host, port }) => `${host}:${port}`).join(',')
  const kafkaPart = addresses === '' ? 'a controller alone' : `Kafka on ${addresses}`
  const httpPart = http === null ? '' : `, HTTP on ${http.host}:${http.port}`
  return `Highwater is ready: ${kafkaPart}${httpPart}, data in ${logDirs.join(',')} (${Math.round(startedInMs)} ms)`
}

/**
 * Resolves with null when the command is asked to stop. Further signals do not end the process in
 * the middle of its stop: at Ctrl-C npm and npx send on what the terminal has sent already.
 */
function stopRequest({ stopWithStdin = false }: StartOptions): Promise<null> {
  return new Promise((resolve) => {
    const stop = (): void => resolve(null)
    onStopSignal(stop)
    if (stopWithStdin) process.stdin.on('end', stop).on('error', stop).resume()
  })
}
