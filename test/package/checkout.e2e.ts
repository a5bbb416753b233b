/** The scripts of a checkout: what `npm ci` runs (`tools/prepare.js`), and `npm run types`. */
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'

import { NODES, pathWithNode } from '../harness/nodes.ts'
import { projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'

/** Fails as a program for glibc does on Alpine: the file is there, its loader is not. */
const BROKEN_NODE = '#!/no/such/loader\n'
const WORKING_NODE = `#!/bin/sh\nexec '${process.execPath}' "$@"\n`

// The checkout has no compiler, so an attempt to build would fail.
test('a checkout builds nothing, and drops a Node that does not run', async () => {
  const path = await pathWithNode(NODES.oldest)
  for (const program of [BROKEN_NODE, WORKING_NODE]) {
    const cwd = temporaryFolder('checkout')
    for (const file of ['package.json', 'tools/prepare.js']) {
      cpSync(join(projectRoot, file), join(cwd, file))
    }
    const node = join(cwd, 'node_modules', '.bin', 'node')
    mkdirSync(dirname(node), { recursive: true })
    writeFileSync(node, program, { mode: 0o755 })
    await runOk('npm', ['run', 'prepare'], { cwd, env: { PATH: path } })
    expect(existsSync(node), "the toolchain's Node is kept").toBe(program === WORKING_NODE)
  }
})

// The linter checks each file under its own tsconfig. This also checks what the console imports from `src/`.
test('npm run types passes', { tags: 'long' }, async () => {
  await runOk('npm', ['run', 'types'], { timeoutMs: 1_800_000 })
})
