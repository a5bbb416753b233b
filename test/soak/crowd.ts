/**
 * For every API of a broker, a crowd of clients asks at once for its largest ordinary answer. The
 * node has a heap of 512 MiB. All must be answered, within the memory that docs/operations/overload.md
 * states. Prints the time and the memory for each API.
 *
 *     node test/soak/crowd.ts [--clients 1000] [--topics 100] [--partitions 100] [--groups 10000]
 *                             [--own-topics 3] [--fetched-topics 10] [--variants 50] [--only Metadata]
 *
 * Requests that describe or list name all topics or groups. A Fetch names `--fetched-topics`, and a
 * request that writes `--own-topics`. Equal requests may share an answer, so the crowd sends
 * `--variants` different ones.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { nodeIo } from '#foundation/io/node'
import { Crowd, crowdApis } from '../harness/crowd/crowd.ts'
import { crowdSettings } from '../harness/crowd/setup.ts'
import type { Sizes } from '../harness/crowd/setup.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { countOf, numberFlag } from './flags.ts'
import type { Note } from './rounds.ts'

const MIB = 1024 * 1024
const HEAP_MIB = 512
/** The default of `queued.max.request.bytes`. */
const BUDGET_BYTES = 256 * MIB
const CONNECTION_BYTES = 160 * 1024

export interface CrowdOptions extends Sizes {
  readonly clients: number
  readonly variants: number
  /** Names of APIs. Default: all. */
  readonly only?: readonly string[] | undefined
}

/** The memory and the CPU time of a process, from Linux's `/proc`. */
function usageOf(pid: number) {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const bytesOf = (name: string): number =>
    Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)?.[1]) * 1024
  const [userTicks, systemTicks] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ').slice(13)
  const cpuMs = (Number(userTicks) + Number(systemTicks)) * 10
  return { nowBytes: bytesOf('VmRSS'), peakBytes: bytesOf('VmHWM'), cpuMs }
}

export async function crowdOfEveryApi(options: CrowdOptions, note: Note): Promise<void> {
  const { clients, variants, only } = options
  const node = await HighwaterNode.create({
    settings: { ...longTimeouts, ...crowdSettings, 'queued.max.request.bytes': `${BUDGET_BYTES}` },
    env: { NODE_OPTIONS: `--max-old-space-size=${HEAP_MIB}` },
  })
  await node.start()
  const { pid } = node.child
  const mib = (sizeBytes: number): string => `${Math.round(sizeBytes / MIB)} MiB`
  try {
    const port = Number(node.bootstrap.split(':')[1])
    const target = { io: nodeIo(), host: '127.0.0.1', port, logDir: node.logDir }
    const crowd = await Crowd.populate(target, options)
    const idle = usageOf(pid)
    const allowedBytes = idle.nowBytes + 2 * BUDGET_BYTES + clients * CONNECTION_BYTES
    note(
      `The node has ${mib(idle.nowBytes)} after ${idle.cpuMs} ms of CPU, and may grow to ${mib(allowedBytes)}`,
    )
    for (const api of crowdApis.filter(({ name }) => only?.includes(name) ?? true)) {
      // This resets the peak.
      writeFileSync(`/proc/${pid}/clear_refs`, '5')
      const [before, startMs] = [usageOf(pid), Date.now()]
      const { sizeBytesMax } = await crowd.ask(api, clients, variants)
      const { peakBytes, cpuMs } = usageOf(pid)
      const times = `${Date.now() - startMs} ms, ${cpuMs - before.cpuMs} ms of CPU`
      note(`${api.name}: answers of ${sizeBytesMax} bytes in ${times}, at most ${mib(peakBytes)}`)
      if (peakBytes > allowedBytes) throw new Error(`${api.name} took too much memory`)
    }
  } catch (error) {
    throw new Error(`${String(error)}; the node said: ${node.child.lastWords()}`, { cause: error })
  } finally {
    await node.kill()
  }
}

if (import.meta.main) {
  const { values } = parseArgs({
    options: {
      clients: numberFlag(1_000),
      topics: numberFlag(100),
      partitions: numberFlag(100),
      groups: numberFlag(10_000),
      'own-topics': numberFlag(3),
      'fetched-topics': numberFlag(10),
      variants: numberFlag(50),
      only: { type: 'string' },
    },
  })
  const options = {
    clients: countOf(values, 'clients'),
    topics: countOf(values, 'topics'),
    partitionsPerTopic: countOf(values, 'partitions'),
    groups: countOf(values, 'groups'),
    ownTopics: countOf(values, 'own-topics'),
    fetchedTopics: countOf(values, 'fetched-topics'),
    variants: countOf(values, 'variants'),
    only: values.only?.split(','),
  }
  await crowdOfEveryApi(options, console.log)
}
