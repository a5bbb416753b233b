/** The entry of an embedded node's thread. It runs the node until the program says "stop". */
import { diskRelativeTo, nodeIo } from '#foundation/io'
import type { Io } from '#foundation/io'
import { joinParent } from '#foundation/io/node/worker-threads'
import { addressesOf, portsOf, startWithAddressFile } from '../address-file/start.ts'
import { isAlone, readNodeConfig } from '../config/node-config.ts'
import { readServerProperties } from '../config/properties-file.ts'
import { withProvidedValues } from '../config/provided.ts'
import { allProperties, fromCommandLine } from '../config/server-properties.ts'
import type { PropertySource } from '../config/server-properties.ts'
import type { RunningNode } from '../node-core.ts'
import { StartGivenUp } from '../start-node.ts'
import type { NodeErrorCode } from './errors.ts'
import type { Failure, NodeSide, ProgramSide, Setup } from './link.ts'
import { forOwnUser } from './own-user.ts'
import { keepPorts } from './shared/keep-ports.ts'

/** Why a start fails, where the program can do something about it. The inner errors have the same codes. */
const REFUSALS: readonly NodeErrorCode[] = ['INVALID_CONFIG', 'LOCKED', 'ADDRESS_IN_USE']

/**
 * Each start opens all partitions of these topics, and Kafka's 50 of each take a tenth of a second.
 * Six spread evenly when the node grows to two or three.
 */
const FEW_PARTITIONS = [
  'offsets.topic.num.partitions=6',
  'share.coordinator.state.topic.num.partitions=6',
]

// `--unhandled-rejections` in the program's NODE_OPTIONS must not let a node go on after a bug.
process.on('unhandledRejection', (error) => {
  throw error
})
joinParent<Setup, ProgramSide>(({ data, notify: program }): NodeSide => {
  const stopped = Promise.withResolvers<null>()
  void run(data, program, stopped.promise).then((failure) => program.stopped(failure))
  return { stop: () => stopped.resolve(null) }
})

async function run(
  setup: Setup,
  program: ProgramSide,
  stopped: Promise<null>,
): Promise<Failure | null> {
  let node: RunningNode
  try {
    const io = ioOf(setup, program)
    const given = sourcesOf(setup, io)
    const defaults = defaultsFor(given)
    const sources = [defaults, ...given]
    if (setup.isCheckOnly) {
      readNodeConfig(withProvidedValues(sources, io))
      return null
    }
    const { sharing } = setup
    if (sharing) sources.push(await keepPorts(io, sources, sharing.ports))
    const restricted = forOwnUser(io, sources, defaults)
    node = await startWithAddressFile(restricted, sources, stopped, { sharing })
  } catch (caught) {
    if (caught instanceof StartGivenUp) return null
    const error = caught as NodeJS.ErrnoException & { readonly isThisProcess?: boolean }
    if (error.code === 'LOCKED' && !setup.sharing && !error.isThisProcess)
      error.message +=
        '. If several instances of a program run, as under pm2 -i, start each with shared: true'
    return { code: REFUSALS.find((code) => code === error.code) ?? 'FAILED', error }
  }
  program.serving({ at: addressesOf(node), ports: portsOf(node) })
  reportFailedDirs(node, program)
  const failure = await Promise.race([stopped, node.failed])
  const stopFailure = await node.stop().catch((error: Error) => error)
  const error = failure ?? stopFailure
  return error ? { code: 'FAILED', error } : null
}

/** The environment is no source: there `KAFKA_…` belongs to the program and its clients. */
function sourcesOf({ data, config, settings }: Setup, { disk }: Io): PropertySource[] {
  const file = config === undefined ? [] : [readServerProperties(disk, config, 'config')]
  return [...file, fromCommandLine(settings, data)]
}

function defaultsFor(given: readonly PropertySource[]): PropertySource {
  const properties = allProperties(given)
  const defaults = isAlone(properties) ? [...FEW_PARTITIONS] : []
  if (!properties.has('http.listener')) defaults.push('http.listener=127.0.0.1:0')
  // `advertised.listeners` alone decides the listeners too.
  if (!properties.has('listeners')) defaults.push('listeners=PLAINTEXT://127.0.0.1:0')
  return fromCommandLine(defaults)
}

function ioOf({ wantsLog, cwd }: Setup, program: ProgramSide): Io {
  // `path.resolve` asks this function, of which each thread has its own.
  if (cwd !== null) process.cwd = () => cwd
  const io = nodeIo({
    telemetry: {
      log(level, event, message, fields) {
        if (wantsLog) program.log({ level, event, message, fields })
      },
    },
  })
  return cwd === null ? io : { ...io, disk: diskRelativeTo(io.disk, cwd) }
}

/** Reports each once, also one that has been offline since the start. */
function reportFailedDirs(node: RunningNode, program: ProgramSide): void {
  const reported = new Set<string>()
  const look = (): void => {
    for (const { path, failure } of node.logs.dirs) {
      if (failure === null || reported.has(path)) continue
      reported.add(path)
      program.degraded({ code: 'LOG_DIR_FAILED', error: failure })
    }
  }
  look()
  node.onDirFailure(look)
}
