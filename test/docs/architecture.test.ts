/** The overview of ARCHITECTURE.md misses nothing. */
import { readdirSync, readFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { expect, test } from 'vitest'

import { ENTRY_POINTS } from '../../tools/reference/libraries/libraries.ts'
import { projectRoot } from '../harness/processes.ts'

const src = join(projectRoot, 'src')
const page = readFileSync(join(projectRoot, 'ARCHITECTURE.md'), 'utf8')

test('the picture of the groups has each room once', () => {
  const picture = page.split('```')[1] ?? ''
  const drawn = picture.match(/(?<=│ |· |  )[a-z-]+(?= ·| +│)/g) ?? []
  const modules = readdirSync(src).filter((name) => !name.includes('.'))
  expect(drawn.toSorted()).toEqual(modules.toSorted())
})

test.for(ENTRY_POINTS)('the table of entry points has $name', ({ name, source }) => {
  const row = page.split('\n').find((line) => line.startsWith(`| \`highwater/${name}\` |`))
  expect(row).toContain(`\`${relative(src, source).replaceAll('\\', '/')}\``)
})
