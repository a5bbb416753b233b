import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { temporaryFolder } from '../processes.ts'
import { dependsOnDepth } from './passed-before.ts'

test.for([
  ["import { seeds } from '../depth.ts'", true],
  ["import { isLong, sample } from '../depth.ts'", true],
  ["import fc from 'fast-check'", true],
  ["process.env['TEST_DEPTH']", true],
  ["import { isLong } from '../depth.ts'", false],
  ["import './a.ts'", false],
] as const)('a file that reaches "%s" through others runs again in CI: %s', ([code, runsAgain]) => {
  const folder = temporaryFolder('imports')
  writeFileSync(join(folder, 'a.ts'), "await import('./b.ts')")
  writeFileSync(join(folder, 'b.ts'), "fork(join(import.meta.dirname, 'c.ts'))")
  writeFileSync(join(folder, 'c.ts'), code)
  expect(dependsOnDepth(join(folder, 'a.ts'))).toBe(runsAgain)
})
