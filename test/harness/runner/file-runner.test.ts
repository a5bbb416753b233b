import { symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { projectRoot, run, temporaryFolder } from '../processes.ts'

const OPTIONS = {
  globals: true,
  isolate: false,
  maxWorkers: 1,
  silent: 'passed-only',
  experimental: { viteModuleRunner: false, nodeLoader: false },
  runner: join(import.meta.dirname, 'file-runner.ts'),
  setupFiles: join(import.meta.dirname, 'file-setup.ts'),
}
const START = `
  import { startCluster } from ${JSON.stringify(join(projectRoot, 'src/app/testing/index.ts'))}
  const kafka = await startCluster({ brokers: 1 })`
const WARN = 'process.emitWarning(task.name + " warns"); await new Promise(setImmediate)'
const FILES = {
  'vitest.config.mjs': `export default ${JSON.stringify({ test: OPTIONS })}`,
  'package.json': '{ "type": "module" }',
  'leaves.test.ts': `${START}; test('green', async ({ task }) => { ${WARN} })`,
  'closes.test.ts': `${START}; afterAll(() => kafka.close()); test('green', () => {})`,
  'skips.test.ts': `${START}; afterAll(() => kafka.close()); test('deep', { skip: true }, () => {})`,
  'red.test.ts': `test('red', async ({ task }) => { ${WARN}; expect(1).toBe(2) })`,
}

test(
  'a file that leaves a node running fails, and only a failed test shows its warnings',
  { tags: 'ci' },
  async () => {
    const cwd = temporaryFolder('file-setup')
    symlinkSync(join(projectRoot, 'node_modules'), join(cwd, 'node_modules'))
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text)

    const args = ['node_modules/vitest/vitest.mjs', 'run', '--no-cache', '--configLoader=native']
    const { stdout, stderr } = await run(process.execPath, args, { cwd, env: { NO_COLOR: '1' } })
    const output = stdout + stderr
    expect(output.match(/(?<=FAIL +)\w+/g)?.sort(), output).toEqual(['leaves', 'red', 'skips'])
    expect(output).toContain('This file has left a node or a server running')
    expect(output.match(/Warning: \w+ warns/g)).toEqual(['Warning: red warns'])
  },
)
