/**
 * README.md says what recovery does, and which test holds it to that: the
 * tests must be there.
 */
import { expect, test } from 'vitest'
import { realDisk } from '../logs.fixture.ts'

const moduleDir = `${import.meta.dirname}/..`
const table = realDisk.readFile(`${moduleDir}/recovery/README.md`).toString('utf8')

/** File and name of the test in the last column of each row. */
const rows = table
  .split('\n')
  .map((line) => /^\| (.+) \| .+ \| `([\w./-]+)`: (.+) \|$/.exec(line))
  .filter((match) => match !== null)
  .map(([, found = '', file = '', name = '']) => ({ found, file, name }))

test('each row of the table of recovery cases names a test', () => {
  expect(rows.length).toBeGreaterThanOrEqual(25)
  // A row that names no test would not match the pattern, and so escape the check below.
  const bodies = table.split('| test |\n|---|---|---|\n').slice(1)
  const lines = bodies.flatMap((body) => body.split('\n\n')[0]?.split('\n'))
  expect(lines).toHaveLength(rows.length)
})

test.each(rows)('the test of the recovery case exists: $found', ({ file, name }) => {
  const base = /^(src|test)\//.test(file) ? `${moduleDir}/../../..` : moduleDir
  const source = realDisk.readFile(`${base}/${file}`).toString('utf8')
  // A name in quotes of its own, or the beginning of one that counts its cases.
  expect(source.includes(`'${name}'`) || source.includes(`'${name} (`)).toBe(true)
})
