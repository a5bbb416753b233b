/** What a consumer group (KIP-848) of 1,000 members and 10,000 partitions costs its coordinator. */
import { setTimeout as sleep } from 'node:timers/promises'
import { committedOffsets } from '#client/admin'
import { END, listOffsets } from '#client/offsets'
import { singleNodeSettings } from '../../test/harness/broker.ts'
import { TestClient } from '../../test/harness/client.ts'
import { HighwaterCluster } from '../../test/harness/cluster.ts'
import { eventually } from '../../test/harness/eventually.ts'
import { cpuSecondsOf, median, medianAndWorst } from '../lib/figures.ts'
import { LightMember } from '../lib/light-member.ts'
import { ledPartitions } from '../lib/one-at-a-time.ts'
import type { BenchOptions } from '../lib/options.ts'
import { connectTo, startApache } from '../lib/servers.ts'
import type { Table } from '../lib/table.ts'
import { longestTurn, TIMED_NODE } from '../lib/turns.ts'
import type { Turn } from '../lib/turns.ts'

const TOPICS = Array.from({ length: 10 }, (_, index) => `topic-${index}`)
const PARTITIONS_PER_MEMBER = 10
/** The members start one after another within this time. */
const START_MS = 2_000
/** More than the default heartbeat interval. */
const STABLE_MS = 6_000
const LEAVING_SHARE = 0.1
const PATIENCE_MS = 300_000

interface Coordinator {
  readonly name: string
  readonly port: number
  readonly pid: number
  /** Null for a server without an event loop. */
  longestTurn(): Promise<Turn | null>
}

interface Phase {
  readonly name: string
  readonly seconds: number
  readonly cpuSeconds: number
  readonly slowestMs: number
  readonly turn: Turn | null
}

export async function membersCase(table: Table, options: BenchOptions): Promise<void> {
  const settings = { ...singleNodeSettings, 'log.flush.before.ack': 'false' }
  const cluster = await HighwaterCluster.create({ nodes: 1, program: TIMED_NODE, settings })
  await cluster.start()
  const { port, child } = cluster.node(1)
  const ours = { name: 'Highwater', port, pid: child.pid, longestTurn: () => longestTurn(child) }
  await report(table, ours, options)
  await cluster.node(1).kill()
  if (!options.apache) return
  const apache = await startApache()
  const theirs = { ...apache, longestTurn: () => Promise.resolve(null) }
  await report(table, theirs, options)
  await apache.kill()
}

async function report(table: Table, server: Coordinator, options: BenchOptions): Promise<void> {
  const partitions = Math.ceil(options.idlePartitions / TOPICS.length) * TOPICS.length
  await prepare(server, partitions)
  const all: Phase[] = []
  for (let round = 0; round < options.rounds; round++) {
    all.push(...(await measure(server, `group-${round}`, partitions)))
  }
  for (const [name, phases] of Map.groupBy(all, (phase) => phase.name)) {
    const turns = (which: keyof Turn): string =>
      phases[0]?.turn === null ? '' : medianAndWorst(phases.map((it) => it.turn?.[which] ?? NaN))
    table.row({
      case: `${partitions} partitions, ${name}`,
      server: server.name,
      s: median(phases.map((it) => it.seconds)).toFixed(1),
      'CPU s': median(phases.map((it) => it.cpuSeconds)).toFixed(2),
      'slowest answer ms': medianAndWorst(phases.map((it) => it.slowestMs)),
      'longest turn ms': turns('wallMs'),
      'its CPU ms': turns('cpuMs'),
    })
  }
}

/** Creates the topics, and waits until the server has opened their logs. */
async function prepare({ port }: Coordinator, partitions: number): Promise<void> {
  const client = new TestClient(`127.0.0.1:${port}`, PATIENCE_MS)
  for (const topic of TOPICS) {
    await client.createTopic(topic, { partitions: partitions / TOPICS.length })
    const served = async () => listOffsets(client, await ledPartitions(client, topic), END)
    await eventually(`the leaders of ${topic}`, served, PATIENCE_MS)
  }
  await client.close()
}

async function measure(server: Coordinator, group: string, partitions: number): Promise<Phase[]> {
  const client = new TestClient(`127.0.0.1:${server.port}`, PATIENCE_MS)
  // This waits until the coordinator is loaded.
  await committedOffsets(client, group, null)
  await client.close()
  const size = Math.ceil(partitions / PARTITIONS_PER_MEMBER)
  const members: LightMember[] = []
  while (members.length < size) members.push(new LightMember(await connectTo(server.port), group))
  const runs: Promise<void>[] = []
  const failed = Promise.withResolvers<never>()
  const phase = async (name: string, act: () => Promise<void> | void): Promise<Phase> => {
    for (const member of members) member.slowestMs = 0
    await server.longestTurn()
    const [startMs, cpuBefore] = [performance.now(), cpuSecondsOf([server.pid])]
    await Promise.race([failed.promise, act()])
    const balanced = () => isBalanced(members, partitions) || undefined
    await Promise.race([failed.promise, eventually('balance', balanced, PATIENCE_MS)])
    return {
      name,
      seconds: (performance.now() - startMs) / 1000,
      cpuSeconds: cpuSecondsOf([server.pid]) - cpuBefore,
      slowestMs: Math.max(...members.map((member) => member.slowestMs)),
      turn: await server.longestTurn(),
    }
  }
  const leaving = Math.floor(size * LEAVING_SHARE)
  const phases = [
    await phase(`${size} members join`, () => {
      const start = (member: LightMember, index: number): Promise<void> =>
        sleep((START_MS * index) / size).then(() => member.run(TOPICS))
      runs.push(...members.map((member, index) => start(member, index).catch(failed.reject)))
    }),
    await phase('they are stable', () => sleep(STABLE_MS)),
    await phase(`${leaving} leave at once`, () => {
      for (const member of members.splice(0, leaving)) member.leave()
    }),
  ]
  for (const member of members) member.leave()
  await Promise.race([failed.promise, Promise.all(runs)])
  return phases
}

function isBalanced(members: readonly LightMember[], partitions: number): boolean {
  const counts = members.map(({ owned }) => owned)
  const total = counts.reduce((sum, count) => sum + count, 0)
  return total === partitions && Math.max(...counts) - Math.min(...counts) <= 1
}
