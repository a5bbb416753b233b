/** The cluster profile repeats itself, and each of its checkers fails a sabotaged run. */
import { describe, expect, test } from 'vitest'
import { assert } from '#foundation/base'
import { Trace } from '#foundation/simulated'
import type { RunningNode } from '#app/node'
import { changing } from '../changing.ts'
import { Violation } from '../violation.ts'
import { drawCluster, LOG_DIR } from './profile.ts'
import { runCluster } from './run.ts'
import type { ClusterScenario } from './run.ts'
import { slow } from './slow.ts'
import type { SlowProfile } from './slow.ts'

test(
  'the same seed gives the same trace, and another seed a different one',
  { tags: 'ci' },
  async () => {
    const bounds = { operationsMax: 60 }
    const one = await runCluster(drawCluster(3, bounds))
    const again = await runCluster(drawCluster(3, bounds))
    const other = await runCluster(drawCluster(4, bounds))
    expect(one.hash).toBe(again.hash)
    expect(one.hash).not.toBe(other.hash)
  },
)

describe('a sabotaged run fails with', { tags: 'ci' }, () => {
  /** Runs three-node clusters with the sabotage and no faults. Returns the checkers that failed. */
  async function complaints(sabotage: (run: ClusterScenario) => void): Promise<string[]> {
    const found = new Set<string>()
    const seeds = Array.from({ length: 40 }, (_, seed) => seed)
    const three = seeds.map((seed) => drawCluster(seed)).filter(({ nodes }) => nodes.length === 3)
    for (const profile of three.slice(0, 3)) {
      const { failure } = await runCluster({ ...profile, faultKinds: [] }, { sabotage })
      if (failure !== null) found.add(failure instanceof Violation ? failure.checker : failure.name)
    }
    return [...found]
  }

  test('a replica whose bytes differ from the others', async () => {
    const found = await complaints((run) => {
      run.beforeComparison = () => {
        const { volume } = (run.cluster.nodes[0] as ClusterScenario['cluster']['nodes'][number])
          .machine
        for (const path of ['apples-0', 'apples-1', 'pears-0'].map(
          (name) => `${LOG_DIR}/${name}/00000000000000000000.log`,
        )) {
          if (volume.has(path) && volume.file(path).image.sizeBytes > 80)
            volume.flipBit(path, 70, 3)
        }
      }
    })
    expect(found).toContain('replicas')
  })

  test('a node that never comes back', async () => {
    const found = await complaints((run) => {
      const node = run.cluster.nodes[0] as ClusterScenario['cluster']['nodes'][number]
      node.start = () => {
        node.starts += 1
      }
    })
    expect(found).toContain('liveness')
  })

  test.each<[string, (node: RunningNode) => void]>([
    [
      'is caught',
      () => {
        try {
          assert(false, 'it is caught')
        } catch {
          // The node goes on.
        }
      },
    ],
    [
      'is broken',
      ({ metadata, parts }) =>
        metadata.onChange(() => {
          for (const partition of parts.membership.partitions?.openPartitions() ?? [])
            partition.becomeLeaderless(99)
        }),
    ],
  ])('a node in which something %s', async (message, onServing) => {
    const sabotage = ({ cluster }: ClusterScenario): void => {
      for (const node of cluster.nodes) node.onServing = onServing
    }
    const { failure } = await runCluster({ ...drawCluster(3), faultKinds: [] }, { sabotage })
    expect(failure?.message).toMatch(new RegExp(`^assertion: .*${message}`))
  })

  type Row = readonly [
    name: string,
    field: string,
    change: (value: number) => number,
    checker: string,
  ]
  const rows: readonly Row[] = [
    ['a batch said to be where another one is', 'baseOffset', () => 0, 'two values'],
    ['a high watermark below what was read', 'highWatermark', () => 1, 'beyond'],
    ['a committed offset that nobody committed', 'committedOffset', () => 7_000, 'group offset'],
    ['a producer id given twice', 'producerId', () => 5, 'producer id'],
    ['a leader in the same epoch as another', 'leaderId', alternating(), 'two leaders'],
    ['an error that says nothing', 'errorCode', () => -1, 'unclear error'],
  ]

  test.each(rows)('%s', async (_name, field, change, checker) => {
    const found = await complaints((run) => {
      for (const client of run.workload.clients) client.onAnswer = changing(field, change)
    })
    expect(found).toContain(checker)
  })
})

describe('the slow profile', () => {
  const drawn = slow.draw(1, { operationsMax: 60 })
  const pauses: SlowProfile = {
    ...drawn,
    story: 'faults',
    network: {},
    faultKinds: ['shortPause'],
    faults: 3,
    thinkMs: 1_500,
  }

  test('short pauses get no broker fenced and shrink no ISR', { tags: 'ci' }, async () => {
    expect((await slow.run(pauses, { trace: Trace.none })).failure).toBeNull()
  })

  test(
    'with a session of one second the same pauses fence a broker, and the checker says so',
    { tags: 'ci' },
    async () => {
      const hasty = Object.entries({
        'broker.session.timeout.ms': '1000',
        'broker.heartbeat.interval.ms': '200',
      })
      const nodes = pauses.nodes.map((node) => ({
        ...node,
        properties: new Map([...node.properties, ...hasty]),
      }))
      const { failure } = await slow.run({ ...pauses, nodes }, { trace: Trace.none })
      expect(failure?.message).toMatch(/only slow.*is fenced/)
    },
  )
})

function alternating(): () => number {
  let calls = 0
  return () => (calls++ % 2) + 1
}
