/** package.json has the version. These places cannot read it from there, and repeat it. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import manifest from '../../package.json' with { type: 'json' }
import { projectRoot, run } from '../harness/processes.ts'

const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8')

test.for([
  ['package-lock.json', /(?<="name": "highwater",\s+"version": ")[^"]+/g],
  ['deploy/chart/Chart.yaml', /(?<=^(?:version|appVersion): ).+/gm],
  ['CHANGELOG.md', /(?<=^## )\d\S+/m],
  ['docs/start/install.md', /(?<=--version\n```\n\n```text\n).+/g],
] as const)('%s has the version of package.json', ([file, version]) => {
  expect([...new Set(read(file).match(version))]).toEqual([manifest.version])
})

test('the changelog gives the date of each release after the first', () => {
  const releases = read('CHANGELOG.md').match(/(?<=^## )\d.*/gm) ?? []
  expect(releases.filter((it) => !/^\S+ \(\d{4}-\d\d-\d\d\)$/.test(it))).toEqual(['0.1.0'])
})

test('every tarball and image that a page names has the version of package.json', () => {
  const pages = globSync(['*.md', '{deploy,docs,test}/**/*.md'], { cwd: projectRoot })
  const named = pages.flatMap(
    (page) => read(page).match(/(?<=highwater[-:])\d+\.\d+\.\d+(?:-[a-z]+\.\d+)?/g) ?? [],
  )
  expect([...new Set(named)]).toEqual([manifest.version])
})

test('a release takes only the tag of that version', async () => {
  const check = (tag: string) => run(process.execPath, ['tools/release/check-tag.js', tag])
  expect((await check(`v${manifest.version}`)).code).toBe(0)
  const refused = await check(`v${manifest.version}1`)
  expect(refused.code).toBe(1)
  expect(refused.stderr).toContain(`must be v${manifest.version}\n`)
})
