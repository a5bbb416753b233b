/** An earlier commit of Highwater, taken from this repository's history. */
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { INSTALL_TIMEOUT_MS } from '../harness/install.ts'
import { cachedFolder } from '../harness/shared-folders.ts'
import type { Installed } from '../harness/install.ts'
import { hasProgram, run, runOk } from '../harness/processes.ts'

/** Installs its sources, with the dependencies of its own lock file. The command is Node's argument. */
export async function installCommit(commit: string): Promise<Installed> {
  if (!(await hasProgram('git'))) return { missing: 'no git here' }
  if ((await run('git', ['cat-file', '-e', `${commit}^{commit}`])).code !== 0) {
    return { missing: `the history of this checkout lacks commit ${commit}` }
  }
  const folder = await cachedFolder(`highwater-${commit}`, async (cwd) => {
    mkdirSync(cwd, { recursive: true })
    const archive = join(cwd, 'sources.tar')
    const paths = ['src', 'package.json', 'package-lock.json']
    await runOk('git', ['archive', '--output', archive, commit, ...paths])
    await runOk('tar', ['-xf', archive], { cwd })
    rmSync(archive)
    const flags = ['--omit=dev', '--ignore-scripts', '--no-audit', '--no-fund']
    await runOk('npm', ['ci', ...flags], { cwd, timeoutMs: INSTALL_TIMEOUT_MS })
  })
  return { command: [join(folder, 'src', 'cli', 'main.ts')] }
}
