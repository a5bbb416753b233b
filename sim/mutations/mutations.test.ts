/** Every mutant's patches still apply to the code. At the depth `long`, the simulator must find each mutant. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { mutants } from './mutants/index.ts'
import { mutantNamed, patchedSources } from './patching.ts'
import { search } from './search.ts'

const named = mutants.map((mutant) => [mutant.name, mutant] as const)

test.for(named)('%s applies to the code', ([, mutant]) => {
  expect(patchedSources(mutant).size).toBeGreaterThan(0)
})

test('a patch is refused unless its text occurs exactly once', () => {
  const patches = [{ file: 'sim/mutations/mutant.ts', find: 'no such text', replace: '' }]
  expect(() => patchedSources({ ...mutantNamed('second-vote'), patches })).toThrow('wanted one')
})

test('the docs list every mutant with its bound', () => {
  const page = readFileSync(join(import.meta.dirname, 'README.md'), 'utf8')
  for (const { name, title, source, seeds } of mutants) {
    expect(page).toContain(`| \`${name}\` | ${title} | ${source} | ${seeds} |`)
  }
})

test('each mutant has a unique name', () => {
  expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length)
})

test('a process that fails before it runs a seed has found nothing', { tags: 'ci' }, async () => {
  const unknown = { ...mutantNamed('second-vote'), name: 'no-such-bug' }
  await expect(search(unknown)).rejects.toThrow('no mutant has that name')
})

test('a seed that fails with another complaint has found nothing', { tags: 'long' }, async () => {
  const mutant = { ...mutantNamed('second-vote'), complaint: /^another checker:/ }
  const { found, others } = await search(mutant)
  expect(found).toBeNull()
  expect(others).not.toEqual([])
})

test.for(named)('the simulator finds %s', { tags: 'long' }, async ([, mutant], { signal }) => {
  const { found, others, failingUnpatched } = await search(mutant, signal)
  expect(failingUnpatched, 'seeds that fail without the patches').toEqual([])
  expect(found, JSON.stringify(others)).not.toBeNull()
})
