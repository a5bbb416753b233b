/** Plays `../full-disk.ts` on the nodes that have a replica of the log. */
import { sleep } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import { retry } from '#client'
import { alterConfigs } from '#client/admin'
import { LogError } from '#libraries/embedded-log'
import { ReplicatedMachine } from '#libraries/replicated-log'
import type { Cluster } from '../cluster/cluster.ts'
import { partitionOf } from '../cluster/leader-faults.ts'
import { isRefusedByFault } from '../erasing.ts'
import { FullDisk, SEGMENT_BYTES } from '../full-disk.ts'
import type { FullDiskHost, WayBack } from '../full-disk.ts'
import type { Poller } from '../poller.ts'
import type { Change, Result, State } from '../releases.ts'
import { clientOn } from './clients.ts'
import { LOG_NAME } from './program.ts'
import type { Surroundings } from './program.ts'

type Run = Surroundings & { readonly cluster: Cluster; readonly poller: Poller }

/** Full followers rarely fetch, so their leader needs up to 3 s to prove that it leads. */
export const TIMEOUT_MS = 5_000

export async function fillNodes(run: Run, way: WayBack): Promise<void> {
  const { world, profile, cluster, poller, history } = run
  const story = new FullDisk(way, world.prng('full disk'), profile.faults > 0)
  const machine = world.machine('filler')
  const admin = clientOn(machine.process('admin'), withTimeout(profile, 30_000))
  const change = { name: 'internal.segment.bytes', value: String(SEGMENT_BYTES) }
  await poller.until('all replicas in sync', () => isInSync(run))
  // An erasure leaves the room of one segment free, also in the second topic.
  for (const name of [LOG_NAME, `${LOG_NAME}.meta`])
    await retry(admin, () => alterConfigs(admin, { kind: 'topic', name }, [change], false))

  let starts = 0
  const main = async (process: SimProcess): Promise<void> => {
    process.own({
      die: () => world.schedule(1, 'restart a program', () => machine.start('app', main)),
    })
    const host = hostOn(process, run, starts++)
    while (!story.isOver) {
      await sleep(process.io.clock, 1_000)
      await story.run(host).catch((error: unknown) => {
        world.note(`program: filler is told ${String(error)}`)
        const mayPass =
          error instanceof LogError && ['UNAVAILABLE', 'SNAPSHOT_FAILED'].includes(error.code)
        if (!mayPass && !isRefusedByFault(error)) throw error
        deleteNamedStray(cluster, error)
      })
    }
  }
  machine.start('app', main)
  await poller.until(`commits on full nodes after ${way}`, () => story.isOver)
  history.count('ways back from a full disk')
}

/**
 * A power cut during a partition's first flush can leave records without a topic id. The node keeps
 * them as a stray, and refuses to erase until an operator has deleted it, as this does.
 */
function deleteNamedStray(cluster: Cluster, error: unknown): void {
  const [, id, name] = /on broker (\d+): .* the directory (\S+-stray) /.exec(String(error)) ?? []
  const node = cluster.node(Number(id))
  if (node?.isUp !== true) return
  const operator = node.machine.process('operator')
  for (const dir of node.logDirs) operator.io.disk.removeTree(`${dir}/${name}`)
  operator.kill()
}

function withTimeout(profile: Run['profile'], timeoutMs: number): Run['profile'] {
  return { ...profile, log: { ...profile.log, timeoutMs } }
}

function isInSync({ cluster }: Run): boolean {
  const partition = partitionOf(cluster, LOG_NAME)
  return cluster.isUp && partition?.isr.length === (partition?.replicas.length ?? -1)
}

function hostOn(
  process: SimProcess,
  run: Run,
  start: number,
): FullDiskHost<ReplicatedMachine<State, Change, Result>> {
  const { world, profile, cluster, history, releases, poller } = run
  const prng = world.prng(`filler ${start}`)
  const writer = { name: 'filler', fencedAt: Infinity }
  return {
    async open(options) {
      const endMin = history.end
      const client = clientOn(process, withTimeout(profile, TIMEOUT_MS))
      const machine = await ReplicatedMachine.open(client, LOG_NAME, {
        ...releases.forAnyLog({ onApply: ({ id }, result) => history.applied(id, result) }),
        ...options,
        timeoutMs: TIMEOUT_MS,
        onEvent: ({ event, message }) => world.note(`program: filler ${event}: ${message}`),
      })
      history.read(writer.name, machine.state, endMin)
      releases.read(machine)
      return machine
    },
    async commit(machine, padding) {
      const change = history.newChange(writer, undefined)
      try {
        history.confirmed(change, await machine.commit({ id: change.id, padding }))
      } catch (error) {
        if (error instanceof LogError) history.failed(change, error.mayBeStored)
        throw error
      }
    },
    async limit(freeBytes) {
      await poller.until('all replicas in sync', () => isInSync(run))
      for (const {
        id,
        machine: { volume },
      } of cluster.nodes) {
        if (partitionOf(cluster, LOG_NAME)?.replicas.includes(id))
          volume.capacityBytes = volume.usedBytes + freeBytes
      }
    },
    crashSoon() {
      const crash = prng.chance(0.7) ? () => process.kill() : () => cluster.powerCut()
      world.schedule(prng.int(0, prng.pick([50, 1_000])), 'nemesis: crash on the way back', crash)
    },
  }
}
