/** The overview of ARCHITECTURE.md misses nothing. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { expect, test } from 'vitest'

import { ENTRY_POINTS } from '../../tools/reference/libraries/libraries.ts'
import { projectRoot } from '../harness/processes.ts'

const src = join(projectRoot, 'src')
const page = readFileSync(join(projectRoot, 'ARCHITECTURE.md'), 'utf8')

test('the tree has each group and each module once', () => {
  let group = ''
  const drawn = Array.from(
    (page.split('```')[1] ?? '').matchAll(/^( +)([a-z-]+)\//gm),
    ([, indent, name = '']) => (indent === '  ' ? (group = name) : `${group}/${name}`),
  )
  const directoriesIn = (path: string): string[] =>
    readdirSync(join(src, path)).filter((name) => !name.includes('.'))
  const found = directoriesIn('.').flatMap((name) => [
    name,
    ...(name === 'client' ? [] : directoriesIn(name).map((module) => `${name}/${module}`)),
  ])
  expect(drawn.toSorted()).toEqual(found.toSorted())
})

test.for(['ARCHITECTURE.md', 'src/README.md'])('each file of src that %s names exists', (name) => {
  const text = readFileSync(join(projectRoot, name), 'utf8')
  const paths = Array.from(
    text.matchAll(/`([\w-]+\/[\w/.-]*(?:\.ts|\/))`/g),
    ([, path = '']) => path,
  )
  expect(paths.length).toBeGreaterThan(20)
  const exists = (path: string) => [src, projectRoot].some((it) => existsSync(join(it, path)))
  expect(paths.filter((path) => !exists(path))).toEqual([])
})

test.for(ENTRY_POINTS)('the table of entry points has $name', ({ name, source }) => {
  const row = page.split('\n').find((line) => line.startsWith(`| \`highwater/${name}\` |`))
  expect(row).toContain(`\`${relative(src, source).replaceAll('\\', '/')}\``)
})
