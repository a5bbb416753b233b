/** Earlier releases, built once into the cache with this checkout's packages. It needs git's history. */
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { INSTALL_TIMEOUT_MS } from '../../test/harness/install.ts'
import { projectRoot, runOk } from '../../test/harness/processes.ts'
import { cachedFolder } from '../../test/harness/shared-folders.ts'
import type { Checkout } from './setting.ts'

export const LAST_RELEASE = { name: 'version 0.6', commit: '2b389f6c' }
/** The last one that never checked whether it still held its lock. */
export const UNCHECKED_RELEASE = { name: 'version 0.4', commit: '31dded0b' }

export async function builtRelease({ name, commit }: typeof LAST_RELEASE): Promise<Checkout> {
  const folder = await cachedFolder(`built ${commit}`, async (cwd) => {
    const archive = join(cwd, 'sources.tar')
    mkdirSync(cwd)
    await runOk('git', ['archive', '--output', archive, commit], { cwd: projectRoot })
    await runOk('tar', ['-xf', archive], { cwd })
    rmSync(archive)
    symlinkSync(join('..', '..', 'node_modules'), join(cwd, 'node_modules'))
    await runOk('npm', ['run', 'build'], { cwd, timeoutMs: INSTALL_TIMEOUT_MS })
  })
  return { name, folder }
}
