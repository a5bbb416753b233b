/** What `npm ci` runs in a checkout (`tools/prepare.js`). */
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { expectEqual } from '../clients/records.ts'
import { projectRoot, runOk, temporaryFolder } from '../harness/processes.ts'

/** Fails as a program for glibc does on Alpine: the file is there, its loader is not. */
const BROKEN_NODE = '#!/no/such/loader\n'
const WORKING_NODE = `#!/bin/sh\nexec '${process.execPath}' "$@"\n`

/** The toolchain's Node stays only where it runs. The checkout has no compiler, so an attempt to build would fail. */
export async function checkoutIsPrepared(path: string): Promise<void> {
  for (const program of [BROKEN_NODE, WORKING_NODE]) {
    const cwd = temporaryFolder('checkout')
    for (const file of ['package.json', 'tools/prepare.js']) {
      cpSync(join(projectRoot, file), join(cwd, file))
    }
    const node = join(cwd, 'node_modules', '.bin', 'node')
    mkdirSync(dirname(node), { recursive: true })
    writeFileSync(node, program, { mode: 0o755 })
    await runOk('npm', ['run', 'prepare'], { cwd, env: { PATH: path } })
    expectEqual("the toolchain's Node is kept", existsSync(node), program === WORKING_NODE)
  }
}
