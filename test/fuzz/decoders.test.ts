/** Every decoder reads its corpus, and mutants of it. `decoders.ts` tries more, and keeps what it finds. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { present, Prng } from '#foundation/base'
import { firstSeed, isLong } from '../harness/depth.ts'
import type { ChildReport } from './decoders/child.ts'
import { readCorpus } from './decoders/corpus.ts'
import { failureOf, watchBuffers } from './decoders/judge.ts'
import { fuzzDecoders, problemOf } from './decoders/supervise.ts'
import { targets } from './decoders/targets.ts'

let stopWatching: () => void
beforeAll(() => {
  stopWatching = watchBuffers()
})
afterAll(() => stopWatching())

describe.each(targets.map((target) => [target.name, target] as const))('%s', (name, target) => {
  test('reads what our encoders write, and what the corpus has is read or refused as it says', async () => {
    for (const seed of target.seeds(new Prng(7))) expect(await target.read(seed)).toBe('read')
    const corpus = readCorpus(name)
    expect(corpus.length).toBeGreaterThan(0)
    for (const { name: entry, bytes, fate } of corpus) {
      expect(await failureOf(target, bytes), entry).toBeNull()
      if (fate !== null) expect(await target.read(Buffer.from(bytes)), entry).toBe(fate)
    }
  })
})

describe('mutants', { tags: 'ci' }, () => {
  const names = targets.map(({ name }) => name)
  const reports = new Map<string, ChildReport>()

  // One process serves all targets, because its start costs more than a target's mutants.
  beforeAll(() => {
    const task = { targets: names, seed: firstSeed, inputsPerTarget: isLong ? 12_000 : 750 }
    return fuzzDecoders(task, (report) => reports.set(report.target, report))
  })

  test.each(names)(
    '%s neither crashes nor takes more than it should of what was changed',
    (name) => {
      expect(problemOf(present(reports.get(name), 'Each target has a report'))).toBeNull()
    },
  )
})
