import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { projectRoot, run, temporaryFolder } from '../processes.ts'

const CONFIG = `
  import { Progress } from ${JSON.stringify(join(import.meta.dirname, 'progress.ts'))}
  const options = { globals: true, isolate: false, maxWorkers: 1, slowTestThreshold: -1 }
  export default { test: { ...options, reporters: [new Progress()] } }`
const FAILING = `
  test('the sum', () => { console.log('a hint'); expect(1 + 1).toBe(3) })
  test('its neighbour', () => {})`

test('a run shows its progress and each failure, and no passed file', { tags: 'ci' }, async () => {
  const cwd = temporaryFolder('progress')
  symlinkSync(join(projectRoot, 'node_modules'), join(cwd, 'node_modules'))
  writeFileSync(join(cwd, 'vitest.config.mjs'), CONFIG)
  writeFileSync(join(cwd, 'red.test.js'), FAILING)
  writeFileSync(join(cwd, 'unloadable.test.js'), "throw new Error('no import')")
  for (let index = 0; index < 18; index++) {
    writeFileSync(join(cwd, `green-${index}.test.js`), "test('green', () => {})")
  }

  const args = ['node_modules/vitest/vitest.mjs', 'run', '--no-cache', '--configLoader=native']
  const { code, stdout, stderr } = await run(process.execPath, args, {
    cwd,
    env: { NO_COLOR: '1' },
  })
  const output = stdout + stderr
  expect(code, output).toBe(1)
  expect(output).not.toContain('green')
  expect(output.match(/^\d+(?= of 20 files)/gm)?.join()).toBe('2,4,6,8,10,12,14,16,18,20')
  for (const part of ['× the sum', 'its neighbour', 'a hint', 'expected 2 to be 3', 'no import']) {
    expect(output).toContain(part)
  }
})
