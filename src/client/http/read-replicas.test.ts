import { expect, test } from 'vitest'
import { nodeClock } from '#foundation/io'
import { loadRoutes } from '#broker/http'
import { readEndsOfAll, readReplicasOfAll } from './read-replicas.ts'

/** No two figures of a replica are equal, so a mix-up shows. */
const partitionAt = (index: number) => ({
  topic: 't',
  index,
  isUsable: true,
  leaderEpoch: 100,
  highWatermark: 400,
  log: { logStart: 200, durableEnd: 300, logEnd: 500, unflushedBytes: 9, compaction: null },
  policy: { log: { flushBeforeAck: index % 3 === 0 } },
  leader: index % 2 === 0 ? { state: { isr: { committed: [1, 3] }, minIsr: 2 } } : null,
})

async function read(how: typeof readEndsOfAll, length: number) {
  const openPartitions = () => Array.from({ length }, (_, index) => partitionAt(index))
  const routes = await loadRoutes({
    nodeId: 1,
    clock: nodeClock,
    partitions: () => ({ openPartitions }),
  } as never)
  const fetchJson = async (url: string) => (await routes(new Request(url), null)).json()
  const nodes = new Map([[1, { address: { host: 'node', port: 1 } }]])
  const answers = await how({ io: { fetchJson } } as never, nodes as never, ['t'], new Map())
  return answers.flatMap(({ replicas }) => replicas)
}

test.for([0, 1, 20, 21, 40, 45])(
  'the brief report of %i replicas agrees with the full one',
  async (length) => {
    const full = await read(readReplicasOfAll, length)
    expect(full).toHaveLength(length)
    expect(await read(readEndsOfAll, length)).toEqual(
      full.map((it) => ({ ...it, dirtyBytes: undefined })),
    )
  },
)
