/**
 * The volume of one node of three hangs, or takes 300 ms for each operation. All clients must have
 * their usual speed again within 20 s, while the fault lasts. Nothing may be lost, and the node must
 * come back by itself.
 *
 *     node test/soak/degraded-disk.ts [--role follower,leader,controller] [--fault hang,slow] [--events]
 *
 * A `follower` leads nothing. A `leader` leads every partition, so it is also every coordinator. A
 * `controller` does that too, and is the active controller. `--events` prints what the nodes and
 * the clients logged.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { present } from '#foundation/base'
import { alterReassignments, describeQuorum, electLeaders } from '#client/admin'
import type { TestClient } from '../harness/client.ts'
import { MAIN } from '../harness/command.ts'
import { eventually } from '../harness/eventually.ts'
import { run, runOk } from '../harness/processes.ts'
import { CLOUD_LIMITS } from '../harness/volume.ts'
import { Clients } from './degraded-disk-clients.ts'
import type { Write } from './degraded-disk-clients.ts'
import { choiceOf } from './flags.ts'
import type { Note } from './rounds.ts'
import { NODE_IDS, withVolumeCluster } from './volume-cluster.ts'
import type { VolumeCluster } from './volume-cluster.ts'

export const ROLES = ['follower', 'leader', 'controller'] as const
export const FAULTS = ['hang', 'slow'] as const

const RECOVERY_MS_MAX = 20_000
/** Speeds are compared over this time before the fault, and at its end. */
const SAMPLE_MS = 4_000
const FAULT_MS = RECOVERY_MS_MAX + SAMPLE_MS
const SLOW_MS = 300

interface Options {
  readonly role: (typeof ROLES)[number]
  readonly fault: (typeof FAULTS)[number]
  readonly notesEvents?: boolean
}

export function degradedDisk(options: Options, note: Note): Promise<void> {
  return withVolumeCluster({ limits: CLOUD_LIMITS }, async (scene) => {
    const clients = new Clients(scene.client, scene.cluster.bootstrap)
    try {
      await clients.start()
      await play(scene, clients, options, note)
    } finally {
      await clients.stop()
    }
  })
}

async function play(
  { cluster, volumes, client }: VolumeCluster,
  clients: Clients,
  { role, fault, notesEvents = false }: Options,
  note: Note,
): Promise<void> {
  const { leaderId: controller } = await describeQuorum(client)
  const [second = 0, third = 0] = NODE_IDS.filter((id) => id !== controller)
  const victim = role === 'controller' ? controller : second
  await leadAll(client, role === 'follower' ? third : victim)
  await clients.whenAllWork()
  await sleep(SAMPLE_MS)

  const volume = present(volumes[victim - 1], 'Each node has a volume')
  const health = [MAIN, 'cluster', 'health', '--bootstrap', cluster.bootstrap]
  const startMs = Date.now()
  // The hang lasts until `cluster health` has answered too.
  if (fault === 'hang') volume.hang(FAULT_MS + 15_000)
  else volume.limit({ ...CLOUD_LIMITS, latencyMs: SLOW_MS })
  await sleep(FAULT_MS)
  const speeds = [...clients.writes].map(([name, writes]) => ({
    name,
    ...speedOf(writes, startMs),
  }))
  const told = await run(process.execPath, health)
  volume.hang(0)
  volume.limit(CLOUD_LIMITS)
  const endMs = Date.now()

  const rows = speeds.map(
    (it) =>
      `| ${it.name} | ${(it.recoveryMs / 1000).toFixed(1)} s | ${it.beforeMs} ms | ${it.afterMs} ms |`,
  )
  const head = `| ${role} (node ${victim}), ${fault} | usual speed after | median before | at the end |`
  await note([head, '|---|---|---|---|', ...rows, '', told.stdout + told.stderr].join('\n'))
  const late = speeds.filter((it) => it.recoveryMs > RECOVERY_MS_MAX).map(({ name }) => name)
  if (notesEvents || late.length > 0)
    await note([...cluster.eventsBetween(startMs, endMs), clients.complaints()].join('\n'))

  await runOk(process.execPath, [...health, '--wait', '120s'])
  await note(`Healthy ${Math.round((Date.now() - endMs) / 1000)} s after the fault`)
  await clients.whenAllWork()
  await clients.checkNothingLost()
  if (late.length > 0) throw new Error(`Still slow after ${RECOVERY_MS_MAX} ms: ${late.join(', ')}`)
  if (told.code !== 1) throw new Error(`During the fault, cluster health exited with ${told.code}`)
  if (!/log\.dir\.(blocked|hanging|slow)/.test(cluster.node(victim).child.stderr))
    throw new Error(`The log of node ${victim} does not name its disk`)
}

/** Makes one node the preferred leader of every partition, and waits until it leads them. */
async function leadAll(client: TestClient, leader: number): Promise<void> {
  const replicas = [leader, ...NODE_IDS.filter((id) => id !== leader)]
  await eventually(`node ${leader} as the leader of all`, async () => {
    const others = (await client.metadata(null)).topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(
          ({ leaderId, isrNodes }) => leaderId !== leader || isrNodes.length < replicas.length,
        )
        .map(({ partitionIndex }) => ({ topic: name ?? '', partition: partitionIndex, replicas })),
    )
    if (others.length === 0) return true
    await alterReassignments(client, others)
    await electLeaders(client, 'preferred', others)
    return undefined
  })
}

/**
 * A client is slow while it needs over two seconds for the writes of a usual second. It has
 * recovered with the last long pause of the last such time.
 */
function speedOf(writes: readonly Write[], faultMs: number) {
  const between = (fromMs: number, toMs: number): Write[] =>
    writes.filter(({ endMs }) => endMs >= faultMs + fromMs && endMs < faultMs + toMs)
  const before = between(-SAMPLE_MS, 0)
  const perSecond = Math.max(1, Math.round((1000 * before.length) / SAMPLE_MS))
  const endsMs = [...between(0, FAULT_MS).map(({ endMs }) => endMs - faultMs), FAULT_MS]
  const recoveryMs = endsMs.findLast((endMs, index) => {
    const timeOfLast = (count: number): number => endMs - (endsMs[index - count] ?? 0)
    return timeOfLast(perSecond) > 2_000 && timeOfLast(1) > 2_000 / perSecond
  })
  return {
    recoveryMs: recoveryMs ?? 0,
    beforeMs: medianMs(before),
    afterMs: medianMs(between(RECOVERY_MS_MAX, FAULT_MS)),
  }
}

function medianMs(writes: readonly Write[]): number {
  const timesMs = writes.map(({ startMs, endMs }) => endMs - startMs).sort((a, b) => a - b)
  return timesMs[timesMs.length >> 1] ?? Infinity
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      role: { type: 'string', default: ROLES.join() },
      fault: { type: 'string', default: FAULTS.join() },
      events: { type: 'boolean', default: false },
    },
  })
  for (const role of values.role.split(',').map((it) => choiceOf('role', it, ROLES))) {
    for (const fault of values.fault.split(',').map((it) => choiceOf('fault', it, FAULTS))) {
      await degradedDisk({ role, fault, notesEvents: values.events }, console.log).catch(
        (error: unknown) => {
          console.error(error)
          process.exitCode = 1
        },
      )
    }
  }
}
