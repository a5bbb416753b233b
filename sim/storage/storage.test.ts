/** The storage profile repeats itself, and each of its checkers fails a sabotaged run. */
import { describe, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { changing } from '../changing.ts'
import { Violation } from '../violation.ts'
import { withLargeCommits } from './large-commits.ts'
import { drawProfile } from './profile.ts'
import type { FaultKind, FlushMode, Profile } from './profile.ts'
import { runProfile } from './run.ts'
import type { StorageRun } from './run.ts'

test(
  'a run restarts a node that refuses to show what a power cut has left',
  { tags: 'ci' },
  async () => {
    const profile = { ...drawProfile(8, { operationsMax: 60 }), faultKinds: [], faults: 0 }
    let refusedScans = 0
    const sabotage = (run: StorageRun): void => {
      run.shadow.mayFailStorage = true
      run.inspector.onAnswer = (answer) => {
        const { responses } = answer as { responses?: { partitions: { errorCode: number }[] }[] }
        const fetched = responses?.[0]?.partitions[0]
        if (run.starts > 1 || fetched === undefined) return answer
        run.shadow.mayHaveLostTails()
        fetched.errorCode = errorCodes.KAFKA_STORAGE_ERROR
        refusedScans += 1
        return answer
      }
    }
    const usual = await runProfile(profile)
    const { failure, starts } = await runProfile(profile, { sabotage })
    expect(refusedScans).toBeGreaterThan(0)
    expect({ failure, starts }).toEqual({ failure: null, starts: usual.starts + 1 })
  },
)

test('the same seed gives the same trace, and another seed a different one', async () => {
  const bounds = { operationsMax: 60 }
  const one = await runProfile(drawProfile(8, bounds))
  const again = await runProfile(drawProfile(8, bounds))
  const other = await runProfile(drawProfile(9, bounds))
  expect(one.hash).toBe(again.hash)
  expect(one.hash).not.toBe(other.hash)
})

test(
  'large commits go through the journal on a fast disk, and never on a slow one',
  { tags: 'ci' },
  async () => {
    const findsOn = async (seed: number, syncMs: readonly [number, number]): Promise<number> => {
      const drawn = withLargeCommits(drawProfile(seed, { operationsMax: 100 }))
      const { failure, counts } = await runProfile({ ...drawn, faults: 0, disk: { syncMs } })
      expect(failure).toBeNull()
      return counts?.['journals with the entries of a fast disk'] ?? 0
    }
    // A seed finds none if its topic comes late, or is deleted early.
    let seed = 6
    while (seed < 100 && (await findsOn(seed, [0.1, 1])) === 0) seed += 8
    expect(seed).toBeLessThan(100)
    expect(await findsOn(seed, [6, 20])).toBe(0)
  },
)

describe('a sabotaged run fails with', { tags: 'ci' }, () => {
  const FLUSHED: FlushMode = { kind: 'beforeAck', explicit: true }

  function profile(seed: number, faultKinds: readonly FaultKind[], flush = FLUSHED): Profile {
    const drawn = drawProfile(seed)
    const properties = new Map(drawn.properties)
    properties.set('log.flush.before.ack', String(flush.kind === 'beforeAck'))
    properties.delete('log.flush.interval.messages')
    properties.delete('log.flush.interval.ms')
    return {
      ...drawn,
      properties,
      flush,
      faultKinds,
      faults: faultKinds.length === 0 ? 0 : 8,
      faultGapMs: [200, 800],
      operations: 250,
      disk: {},
    }
  }

  /** Runs the profiles with the sabotage. Returns the checkers that failed. */
  async function complaints(
    profiles: readonly Profile[],
    sabotage: (run: StorageRun) => void,
  ): Promise<string[]> {
    const found = new Set<string>()
    for (const one of profiles) {
      const { failure } = await runProfile(one, { sabotage })
      if (failure !== null) found.add(failure instanceof Violation ? failure.checker : failure.name)
    }
    return [...found]
  }

  const SEEDS = [1, 2, 3, 4, 5, 6]

  test('a disk that ignores syncs, and so loses acknowledged records', async () => {
    // Let the first start sync properly: a node that has lost `meta.properties` cannot start at
    // all.
    const lie = (run: StorageRun): void => {
      run.onStart = () => {
        run.cluster.machine.volume.liesAboutSyncs = run.cluster.starts > 0
      }
    }
    // Most seeds also lose the metadata log. The node then fails to start, and no checker sees the
    // lost records.
    const isFound = async (seed: number): Promise<boolean> => {
      const found = await complaints([profile(seed, ['powerCut'])], lie)
      return found.some((checker) => checker.startsWith('lost'))
    }
    let seed = 1
    while (seed < 60 && !(await isFound(seed))) seed += 1
    expect(seed).toBeLessThan(60)
  })

  test('a node that acknowledges from the page cache although it must flush first', async () => {
    const profiles = SEEDS.map((seed) => {
      const drawn = profile(seed, ['powerCut'], { kind: 'pageCache' })
      return { ...drawn, flush: FLUSHED }
    })
    expect(await complaints(profiles, () => {})).toContain('lost')
  })

  test('a log that is damaged while the node is down', async () => {
    const profiles = SEEDS.map((seed) => profile(seed, ['kill']))
    const found = await complaints(profiles, (run) => {
      run.onStart = () => flipBits(run)
    })
    expect(found).toContain('lost')
  })

  test('index entries that point nowhere', async () => {
    const found = await complaints([profile(1, []), profile(2, [])], (run) => {
      run.afterCleanStop = () => corruptIndexes(run)
    })
    expect(found).toContain('layout')
  })

  test.each([
    ['a batch said to be where another one is', 'baseOffset', () => 0, 'two values'],
    ['a batch said to be behind its place', 'baseOffset', (offset: number) => offset + 3, 'lost'],
    ['an end of the log before what was acknowledged', 'offset', () => 0, 'lost'],
    ['a committed offset that nobody committed', 'committedOffset', () => 7_000, 'group offset'],
    [
      'a log start that comes from nowhere',
      'offset',
      (offset: number) => offset + 1_000,
      'log start',
    ],
    ['a producer id given twice', 'producerId', () => 5, 'producer id'],
  ] as const)('%s', async (_name, field, change: (value: number) => number, checker) => {
    const found = await complaints(
      SEEDS.map((seed) => profile(seed, [])),
      (run) => {
        for (const client of run.workload.clients) client.onAnswer = changing(field, change)
      },
    )
    expect(found).toContain(checker)
  })

  test('producer state that differs after a restart', async () => {
    const found = await complaints(
      SEEDS.map((seed) => profile(seed, [])),
      (run) => {
        run.inspector.onAnswer = changing('lastSequence', () => run.cluster.starts)
      },
    )
    expect(found).toContain('producer state')
  })
})

/** The partitions' non-empty files with that extension. */
function filesOf({ cluster, shadow }: StorageRun, ending: string): string[] {
  const paths = shadow
    .incarnations()
    .flatMap(({ name, partitions }) => [...partitions.keys()].map((index) => `${name}-${index}`))
    .flatMap((partition) =>
      cluster.logDirs.map((dir) => `${dir}/${partition}/00000000000000000000${ending}`),
    )
  const { volume } = cluster.machine
  return paths.filter((path) => volume.has(path) && volume.file(path).image.sizeBytes > 0)
}

function flipBits(run: StorageRun): void {
  for (const path of filesOf(run, '.log')) run.cluster.machine.volume.flipBit(path, 70, 3)
}

function corruptIndexes(run: StorageRun): void {
  for (const path of filesOf(run, '.index')) run.cluster.machine.volume.flipBit(path, 7, 0)
}
