import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const MODULE = join(import.meta.dirname, 'young-generation.ts')

/**
 * Allocates many short-lived objects, which normally grows the young generation by tens of
 * megabytes.
 */
const PROGRAM = `
  import { getHeapSpaceStatistics } from 'node:v8'
  import { keepYoungGenerationSmall } from ${JSON.stringify(MODULE)}
  keepYoungGenerationSmall()
  let kept = []
  for (let i = 0; i < 500_000; i++) {
    kept.push({ i, list: [i] })
    if (kept.length > 20_000) kept = []
  }
  console.log(getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size)
`

test('the young generation stays as small as it is at the start', () => {
  const args = ['--input-type=module', '--eval', PROGRAM]
  const sizeBytes = Number(execFileSync(process.execPath, args, { encoding: 'utf8' }))
  expect(sizeBytes).toBeGreaterThan(0)
  expect(sizeBytes).toBeLessThanOrEqual(8 * 1024 * 1024)
})
