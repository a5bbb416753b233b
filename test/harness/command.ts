import { cpSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { projectRoot, runOk } from './processes.ts'
import { folderOfRun } from './shared-folders.ts'

/** The `highwater` command, as `npm start` runs it. */
const MAIN_SOURCE = join(projectRoot, 'src', 'app', 'cli', 'main.ts')

/**
 * The `highwater` command for a process of its own. A test run bundles it once, as for the package,
 * which makes each start three times cheaper. `TEST_FROM_SOURCES=1` and other programs take the sources.
 */
export const MAIN =
  process.env['TEST_RUN_FOLDER'] === undefined || process.env['TEST_FROM_SOURCES'] === '1'
    ? MAIN_SOURCE
    : join(await bundle(), 'dist', 'cli', 'main.js')

/** The command as the package installs it, for those who measure a start. */
export async function packagedCommand(): Promise<string> {
  return join(await bundle(), 'bin', 'highwater.cjs')
}

function bundle(): Promise<string> {
  return folderOfRun('bundle', async (folder) => {
    const dist = join(folder, 'dist')
    mkdirSync(folder)
    for (const name of ['docs', 'node_modules']) {
      symlinkSync(join(projectRoot, name), join(folder, name))
    }
    for (const name of ['bin', 'package.json']) {
      cpSync(join(projectRoot, name), join(folder, name), { recursive: true })
    }
    const options = ['--filter', 'server', '--no-dts', '--out-dir', dist]
    await runOk(process.execPath, ['node_modules/.bin/tsdown', ...options])
    await runOk(process.execPath, ['tools/bundle-console.ts', join(dist, 'console', 'page')])
  })
}
