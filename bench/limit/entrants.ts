/** Who takes part in the case `limit`: nodes or clusters of each product, and the floor. */
import { startApacheCluster, startHighwaterCluster } from '../lib/clusters.ts'
import type { Cluster } from '../lib/clusters.ts'
import { produceFrame } from '../lib/frames.ts'
import type { BenchOptions } from '../lib/options.ts'
import { pump } from '../lib/pump.ts'
import type { Contender } from '../lib/rounds.ts'
import { startApache, startFloorProgram, startHighwater } from '../lib/servers.ts'
import type { Node } from '../lib/servers.ts'
import { producedErrorAt } from './replay.ts'
import { APACHE_FLUSHING, HIGHWATER_FLUSHING, stageAt } from './stage.ts'
import type { Flushing, Stage } from './stage.ts'

export interface Entrant extends Contender {
  readonly stage: Stage
  /** Its warm-up lasts at least this long, however steady it looks. */
  readonly warmUpMsMin: number
  /** Ends it and forgets its data. */
  discard(): Promise<void>
}

/** A JVM's rate rests between the tiers of its compiler. */
const JVM_WARM_UP_MS_MIN = 90_000
/** Three of them compile on the same cores. After two minutes they had a quarter of their later rate. */
const JVM_CLUSTER_WARM_UP_MS_MIN = 270_000
/** In a shorter warm-up, one slow moment of the machine passes for the end of the rise. */
const NODE_WARM_UP_MS_MIN = 60_000

/** Highwater comes first. The floor does not replicate, so it stands only beside one node. */
export async function startEntrants(nodes: number, options: BenchOptions): Promise<Entrant[]> {
  const settings = {
    'log.retention.check.interval.ms': '1000',
    'min.insync.replicas': nodes === 1 ? '1' : '2',
  }
  const ours = { ...settings, 'log.flush.before.ack': 'false' }
  // The backlog is Node's default. With Apache Kafka's own, some of 200 connections would wait a second.
  const theirs = {
    ...settings,
    'log.initial.task.delay.ms': '1000',
    'socket.listen.backlog.size': '511',
  }
  const entrants: Entrant[] = []
  for (const checkout of [undefined, ...options.against]) {
    const server =
      nodes === 1
        ? startHighwater(ours, checkout, checkout)
        : startHighwaterCluster(ours, undefined, checkout)
    entrants.push(highwaterEntrant(await server, nodes))
  }
  if (options.apache) {
    const server = nodes === 1 ? startApache(theirs) : startApacheCluster(theirs)
    entrants.push(apacheEntrant(await server, nodes))
  }
  if (nodes === 1 && !options.brief) entrants.push(await startFloor())
  return entrants
}

/**
 * Who warms up together, and in which order. The peers come first, because a JVM stays warm while it
 * waits. A Highwater node does not: it drops compiled code, and shrinks its young generation. So the
 * checkouts take turns, or the last one would look faster and larger than the others.
 *
 * @param all in the order of {@link startEntrants}
 */
export function warmUpGroups<T>(all: readonly T[], { against }: BenchOptions): T[][] {
  const peers = all.slice(1 + against.length).map((peer) => [peer])
  return [...peers.toReversed(), all.slice(0, 1 + against.length)]
}

export function highwaterEntrant(server: Node | Cluster, nodes: number): Entrant {
  return entrantOf(server, nodes, HIGHWATER_FLUSHING, NODE_WARM_UP_MS_MIN)
}

export function apacheEntrant(server: Node | Cluster, nodes: number): Entrant {
  const warmUpMsMin = nodes === 1 ? JVM_WARM_UP_MS_MIN : JVM_CLUSTER_WARM_UP_MS_MIN
  return entrantOf(server, nodes, APACHE_FLUSHING, warmUpMsMin)
}

function entrantOf(
  server: Node | Cluster,
  nodes: number,
  flushing: Flushing,
  warmUpMsMin: number,
): Entrant {
  const { name, pids, port } = server
  const discard = () => ('discard' in server ? server.discard() : server.stop())
  return { name, pids, stage: stageAt(port, nodes, flushing), warmUpMsMin, discard }
}

async function startFloor(): Promise<Entrant> {
  const floor = await startFloorProgram('limit/floor-program.ts', 'serve', 'bare Node')
  const { name, pids, port } = floor
  const partition = (topic: string, index: number) => ({
    topic,
    index,
    port,
    logEnd: () => floorLogEnd(port, topic, index),
  })
  const stage: Stage = {
    nodes: 1,
    flushing: { always: {}, never: {}, byDefault: {} },
    topic: (topic, count) =>
      Promise.resolve(Array.from({ length: count }, (_, index) => partition(topic, index))),
  }
  return { name, pids, stage, warmUpMsMin: 0, discard: () => floor.stop() }
}

async function floorLogEnd(port: number, topic: string, index: number): Promise<number> {
  const requests = [produceFrame(topic, index, Buffer.alloc(0))]
  let logEnd = 0
  await pump({
    port,
    connections: 1,
    inFlight: 1,
    durationMs: Infinity,
    next: () => requests.pop() ?? null,
    check(sample) {
      logEnd = Number(sample.readBigInt64BE(producedErrorAt(topic) + 2))
    },
  })
  return logEnd
}
