/** Each way back that the manual shows is taken by a test. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { linksOf } from '../harness/links.ts'
import { projectRoot } from '../harness/processes.ts'

const read = (path: string): string => readFileSync(join(projectRoot, path), 'utf8')

const rows = read('docs/operations/troubleshooting.md')
  .split('\n')
  .filter((line) => line.startsWith('| ') && !line.startsWith('| symptom |'))

function hasTest(file: string, title: string): boolean {
  const titles = read(file).matchAll(/(?:(?:\btest|\bit|\))\(\s*|\basync )(['"`])(.+)\1[,(]/g)
  return [...titles].some((match) => match[2]?.startsWith(title))
}

test('each row of the troubleshooting tables names tests that exist', () => {
  const untested = rows.filter((row) => {
    const named = [...row.matchAll(/<!-- (\S+): (.+?) -->/g)]
    return named.length === 0 || named.some(([, file = '', title = '']) => !hasTest(file, title))
  })
  expect(untested).toEqual([])
})

/** These refuse one call for its arguments or its timing, or are a broker's. They leave no state to get out of. */
const WITHOUT_A_ROW = 'ABORTED CLOSED EXISTS INSIDE_BATCH NOT_FORMATTED TRUNCATED'

test('each code of LogError that can stop a log has a row in the troubleshooting tables', () => {
  const codes = Array.from(
    read('src/storage/log/errors.ts').matchAll(/^ {2}\| '(\w+)'$/gm),
    ([, code = '']) => code,
  )
  const symptoms = rows.map((row) => row.split(' | ')[0]).join()
  expect(codes.filter((code) => !symptoms.includes(`\`${code}\``)).toSorted()).toEqual(
    WITHOUT_A_ROW.split(' '),
  )
})

test('a link to troubleshooting leads to a section, unless it is in the contents', () => {
  const toTheTop = globSync('docs/*/**/*.md', { cwd: projectRoot }).filter((page) =>
    linksOf(projectRoot, page).some(
      ({ file, anchor }) => file.endsWith('troubleshooting.md') && anchor === undefined,
    ),
  )
  expect(toTheTop).toEqual([])
})
