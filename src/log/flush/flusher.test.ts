/** The background flusher has more busy logs than it can settle when they are due. */
import { expect, test } from 'vitest'
import { World } from '../../../sim/index.ts'
import { LOG_CONFIG_DEFAULTS } from '../config.ts'
import { LogManager } from '../log-manager.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batch, EPOCH } from '../test-support.ts'

/** The flusher settles 16 aged logs a second, so a round over these takes 7.5 s. */
const BUSY_LOGS = 120
const SYNC_MS = 20
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
const COMPACTED = { ...LOG_CONFIG_DEFAULTS, cleanupCompact: true }

interface Busy {
  readonly logs: readonly PartitionLog[]
  readonly quiet: PartitionLog
  /** Appends to all of `logs`, so often that each gets records while it is being settled. */
  load(forMs: number): Promise<void>
}

async function busyLogDir(): Promise<Busy> {
  const world = new World({ seed: 1 })
  const machine = world.machine('a')
  const options = { dirs: ['/log'], clusterId: 'c', nodeId: 1, format: true }
  const configOf = (): typeof COMPACTED => COMPACTED
  const { io } = machine.process('node')
  const manager = await world.settle(LogManager.open(io, { ...options, configOf }))
  const open = (topic: string, partition: number): Promise<PartitionLog> =>
    world.settle(manager.openOrCreate(topic, partition, TOPIC_ID, COMPACTED))
  const logs: PartitionLog[] = []
  for (let partition = 0; partition < BUSY_LOGS; partition++) logs.push(await open('t', partition))
  const quiet = await open('quiet', 0)
  const effect = { kind: 'delay', delayMs: SYNC_MS } as const
  machine.volume.inject({ operations: ['sync'], path: /\.log$/, times: Infinity, effect })

  const load = async (forMs: number): Promise<void> => {
    for (let passedMs = 0; passedMs < forMs; passedMs += SYNC_MS) {
      for (const log of logs) log.append(batch(), EPOCH)
      await world.run({ forMs: SYNC_MS })
    }
  }
  return { logs, quiet, load }
}

test('every log gets its turn, and then another', async () => {
  const busy = await busyLogDir()
  await busy.load(100)
  busy.quiet.append(batch(), EPOCH)
  await busy.load(14_000)
  expect(busy.quiet.durableEnd).toBe(1)

  const ends = busy.logs.map(({ durableEnd }) => durableEnd)
  await busy.load(9000)
  const starved = busy.logs.filter(({ durableEnd }, index) => durableEnd === ends[index])
  expect(starved.map(({ partition }) => partition)).toEqual([])
})

test('a log that the cleaner waits for does not queue behind the aged ones', async () => {
  const busy = await busyLogDir()
  await busy.load(5500)
  busy.quiet.append(batch(), EPOCH)
  busy.quiet.roll()
  await busy.load(1000)
  expect(busy.quiet.durableEnd).toBe(1)
})
