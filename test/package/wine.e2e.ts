/**
 * The smoke test with Node for Windows, under wine. That finds mistakes with paths, programs and Ctrl-C.
 * It says nothing about Windows' file systems: docs/start/platforms.md.
 *
 * @module-tag long
 */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import {
  INSTALL_TIMEOUT_MS,
  installDebian,
  installFromDebian,
  required,
} from '../harness/install.ts'
import { installNodeForWindows, NODES } from '../harness/nodes.ts'
import { onEnd, run, runOk, temporaryFolder } from '../harness/processes.ts'
import { cachedFolder } from '../harness/shared-folders.ts'
import { SMOKE_TIMEOUT_MS, smokePackages, writeSmokeProject } from '../smoke/prepare.ts'
import { pack } from './project.ts'

test(`Node ${NODES.oldest} for Windows, under wine: the smoke test`, async () => {
  const inDebian = await installWine()
  const tarball = await pack()
  const [project, prefix] = [temporaryFolder('windows'), temporaryFolder('wine')]
  const env = {
    WINEPREFIX: prefix,
    // Debian's wine 10 crashes if this is set.
    TMPDIR: undefined,
    WINEDEBUG: '-all',
    // No downloads of .NET and of a browser, and no entries in the user's menus.
    WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
    // The encoding of file names.
    LC_ALL: 'C.UTF-8',
    DISPLAY: undefined,
    NODE_OPTIONS: undefined,
    NODE_COMPILE_CACHE: undefined,
  }
  // Wine's server and programs leave our process groups. This ends those of our prefix alone.
  const endWine = (): void => {
    for (const flag of ['--kill', '--wait']) {
      spawnSync('bwrap', [...inDebian, 'wineserver', flag], {
        env: { ...process.env, ...env },
        timeout: 30_000,
      })
    }
  }
  const forget = onEnd(endWine)
  const log = join(project, 'wine.log')
  // Under wine, Node cannot use a pipe of Linux as a standard stream.
  const wine = async (...args: readonly string[]): Promise<void> => {
    const line = ['-c', 'exec bwrap "$@" </dev/null >"$0" 2>&1', log, ...inDebian, 'wine', ...args]
    const { code } = await run('sh', line, { cwd: project, env, timeoutMs: SMOKE_TIMEOUT_MS })
    expect(code, `wine ${args.join(' ')}:\n${readFileSync(log, 'utf8')}`).toBe(0)
  }
  try {
    const [node] = await Promise.all([
      installNodeForWindows(NODES.oldest),
      installForWindows(project, tarball),
      wine('winecfg', '-v', 'win10'),
    ])
    await wine(join(node, 'node.exe'), 'smoke.js')
  } finally {
    endWine()
    forget()
  }
})

/**
 * Node 26 cannot reserve its memory under Debian 12's wine 8, so this installs Debian 13 with wine 10
 * into the cache. Returns the arguments with which `bwrap` runs a program of that system.
 */
async function installWine(): Promise<string[]> {
  await required(installFromDebian('bwrap', ['bubblewrap']))
  const folder = await cachedFolder('trixie-wine', (it) =>
    installDebian('trixie', 'wine,wine64', it),
  )
  const mounts = ['/usr', '/etc'].flatMap((path) => ['--ro-bind', join(folder, path), path])
  // Where wine's server makes the folder of its socket, which it does not remove.
  const sockets = ['--bind', temporaryFolder('wineserver'), `/run/user/${process.getuid?.()}`]
  return ['--dev-bind', '/', '/', ...mounts, '--tmpfs', '/run', ...sockets]
}

async function installForWindows(project: string, tarball: string): Promise<void> {
  writeSmokeProject(project)
  const flags = ['--os=win32', '--cpu=x64', '--ignore-scripts', '--prefer-offline', '--no-audit']
  const args = ['install', ...flags, tarball, ...smokePackages('win32')]
  await runOk('npm', args, { cwd: project, timeoutMs: INSTALL_TIMEOUT_MS })
}
