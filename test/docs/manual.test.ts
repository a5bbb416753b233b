/** The manual agrees with the code, and its links lead somewhere. `test/docs` runs its examples. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import manifest from '../../package.json' with { type: 'json' }
import { manualPage } from '#foundation/base'
import { ENTRY_POINTS, pageNameOf } from '../../tools/reference/libraries/libraries.ts'
import { referencePages } from '../../tools/reference/reference.ts'
import { productSources } from '../../tools/reference/sources.ts'
import { brokenLinks, brokenPointers, linksOf } from '../harness/links.ts'
import { projectRoot } from '../harness/processes.ts'

const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8')
const find = (patterns: string[]): string[] =>
  globSync(patterns, { cwd: projectRoot, exclude: ['**/node_modules'] }).toSorted()

const pages = find([
  '*.md',
  'site/search/*.md',
  '{bench,console-ui,deploy,docs,examples,sim,src,test}/**/*.md',
])

for (const page of referencePages()) {
  // For a library's page the compiler loads the project, which takes seconds.
  const tags = ENTRY_POINTS.some(({ name }) => pageNameOf(name) === page.name) ? ['ci'] : []
  test(`docs/reference/${page.name}.md is what \`npm run docs\` writes`, { tags }, async () => {
    expect(readFileSync(page.path, 'utf8')).toBe(await page.render())
  })
}

test('every link leads to a file, and to a heading in it', () => {
  expect(brokenLinks(projectRoot, pages)).toEqual([])
})

test('a page of the package links only to files of the package', () => {
  const isShipped = (path: string): boolean =>
    manifest.files.some((entry) => `${path}/`.startsWith(`${entry}/`))
  const outside = pages.filter(isShipped).flatMap((page) =>
    linksOf(projectRoot, page)
      .filter(({ file }) => !isShipped(file))
      .map(({ file }) => `${page}: ${file}`),
  )
  expect(outside).toEqual([])
})

test('every page and heading that a message names exists', () => {
  expect(brokenPointers(projectRoot)).toEqual([])
})

test('a message names a page only through manualPage, which knows where the manual lies', () => {
  const bare = productSources().filter(({ text }) =>
    /(?<!manualPage\(\s*')docs\/[\w/-]+\.md/.test(
      text.replaceAll(/\/\*.*?\*\/|\s\/\/ [^\n]*/gs, ''),
    ),
  )
  expect(bare.map(({ path }) => path)).toEqual([])
  expect(manualPage('docs/README.md', 'Start')).toBe(
    `'Start' in ${join(projectRoot, 'docs/README.md')}`,
  )
})

test('every page that a comment names exists', () => {
  const missing = find(['{bench,console-ui,examples,sim,src,test,tools}/**/*.{ts,tsx,js}']).flatMap(
    (source) =>
      Array.from(read(source).matchAll(/(?<![\w/])docs\/[\w/-]+\.md/g), ([page]) => page)
        .filter((page) => !pages.includes(page))
        .map((page) => `${source}: ${page}`),
  )
  expect(missing).toEqual([])
})

test('every example of a state machine names its version, as the manual advises', () => {
  const examples = find(['README.md', 'docs/**/*.md', 'examples/{kv,leader,outbox}/*.js'])
  const blocks = examples.flatMap((path) =>
    (path.endsWith('.js') ? [read(path)] : (read(path).match(/^```[jt]s\n.*?^```/gms) ?? []))
      .filter((code) => /\binitial[:(]/.test(code))
      .map((code) => ({ path, code })),
  )
  expect(blocks.length).toBeGreaterThan(10)
  expect(blocks.filter(({ code }) => !/\bversion: \d/.test(code)).map((it) => it.path)).toEqual([])
})

test('the contents name every page of the manual', () => {
  const listed = linksOf(projectRoot, 'docs/README.md').map(({ file }) => file)
  const unlisted = pages.filter((page) => page.startsWith('docs/') && !listed.includes(page))
  expect(unlisted).toEqual(['docs/README.md'])
})
