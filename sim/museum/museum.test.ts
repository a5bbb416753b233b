/** Every exhibit's patches still fit the code, and its recorded seed still finds the bug. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { Exhibit } from './exhibit.ts'
import { exhibits } from './exhibits/index.ts'
import { exhibitNamed, patchedSources } from './patching.ts'
import { recordedSeeds } from './recorded.ts'
import { failureUnpatched, search } from './search.ts'

const ADVICE = 'run `node sim/museum/main.ts --record`'

test.each(exhibits.map((exhibit) => [exhibit.name, exhibit] as const))(
  '%s fits the code',
  (_name, exhibit) => {
    expect(patchedSources(exhibit).size).toBeGreaterThan(0)
  },
)

test('a patch is refused unless its text occurs exactly once', () => {
  const [exhibit] = exhibits
  if (exhibit === undefined) throw new Error('The museum is empty')
  const patches = [{ file: 'sim/museum/exhibit.ts', find: 'no such text', replace: '' }]
  expect(() => patchedSources({ ...exhibit, patches })).toThrow('wanted one')
})

test('the docs list every exhibit with its bound', () => {
  const page = readFileSync(join(import.meta.dirname, 'README.md'), 'utf8')
  for (const { name, title, source, seeds } of exhibits) {
    expect(page).toContain(`| \`${name}\` | ${title} | ${source} | ${seeds} |`)
  }
})

test('each exhibit has a unique name', () => {
  expect(new Set(exhibits.map(({ name }) => name)).size).toBe(exhibits.length)
})

test('each exhibit has a recorded seed', () => {
  const seeds = recordedSeeds()
  const without = exhibits.map(({ name }) => name).filter((name) => !(name in seeds))
  expect(without, ADVICE).toEqual([])
})

test('a process that fails before it runs a seed has found nothing', async () => {
  const unknown = { ...exhibitNamed('second-vote'), name: 'no-such-bug' }
  await expect(search(unknown, [1])).rejects.toThrow('no exhibit has that name')
})

test('a seed that fails with another complaint has found nothing', { tags: 'ci' }, async () => {
  const exhibit = { ...exhibitNamed('second-vote'), complaint: /^another checker:/ }
  const { found, others } = await search(exhibit, [seedOf(exhibit)])
  expect(found).toBeNull()
  expect(others).toHaveLength(1)
})

/** A replay starts a cold process. These show CI when a change has shifted the seeds of the main profiles. */
const REPLAYED_BY_CI = ['storage', 'cluster', 'quorum', 'queue', 'replicated', 'embedded'].map(
  (name) => exhibits.findLast(({ profile }) => profile === name) ?? expect.unreachable(name),
)

function seedOf({ name }: Exhibit): number {
  return recordedSeeds()[name] ?? expect.unreachable(`${name} has no seed: ${ADVICE}`)
}

describe.for(exhibits.map((exhibit) => [exhibit.name, exhibit] as const))(
  '%s',
  ([name, exhibit]) => {
    const tags = name === 'second-vote' ? [] : [REPLAYED_BY_CI.includes(exhibit) ? 'ci' : 'long']

    test('fails its recorded seed for the named reason', { tags }, async ({ signal }) => {
      const { found, others } = await search(exhibit, [seedOf(exhibit)], signal)
      const outcome = found ?? others[0]
      expect(outcome?.complaint ?? 'the seed passes', ADVICE).toMatch(exhibit.complaint)
    })

    test('is the only reason why that seed fails', { tags: 'long' }, async () => {
      expect(await failureUnpatched(exhibit, seedOf(exhibit))).toBeNull()
    })
  },
)
