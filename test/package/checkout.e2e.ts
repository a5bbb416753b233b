/** The scripts of a checkout: what `npm ci` runs (`tools/prepare.js`), and `npm run types`. */
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'

import { NODES, pathWithNode } from '../harness/nodes.ts'
import { projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'

// The checkout has no compiler, so an attempt to build would fail.
test('a checkout builds nothing', async () => {
  const cwd = temporaryFolder('checkout')
  for (const file of ['package.json', 'tools/prepare.js']) {
    cpSync(join(projectRoot, file), join(cwd, file))
  }
  await runOk('npm', ['run', 'prepare'], { cwd, env: { PATH: await pathWithNode(NODES.oldest) } })
})

// The linter checks each file under its own tsconfig. This also checks what the console imports from `src/`.
test('npm run types passes', { tags: 'long' }, async () => {
  await runOk('npm', ['run', 'types'], { timeoutMs: 1_800_000 })
})
