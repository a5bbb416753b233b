/**
 * The smoke test with Node for Windows, under wine. That finds mistakes with paths, programs and Ctrl-C.
 * It says nothing about Windows' file systems: docs/start/platforms.md.
 *
 * @module-tag long
 */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { INSTALL_TIMEOUT_MS, installFromDebian, required } from '../harness/install.ts'
import { installNodeForWindows } from '../harness/nodes.ts'
import { hasProgram, onEnd, run, runOk, temporaryFolder } from '../harness/processes.ts'
import { SMOKE_TIMEOUT_MS, smokePackages, writeSmokeProject } from '../smoke/prepare.ts'
import { pack } from './project.ts'

/** Node 24 crashes at its start under wine 8. */
const NODE = '22.22.0'

/** Addons in Rust import this function, and wine 8 lacks its library. The older one does the same. */
const RANDOM_LIBRARY = `LIBRARY bcryptprimitives.dll
EXPORTS
ProcessPrng = advapi32.SystemFunction036
`

/** Under wine 8 a socket with keep-alive cannot connect, and kafkajs asks for it. */
const NO_KEEP_ALIVE = `require('node:net').Socket.prototype.setKeepAlive = function () { return this }`

test(`Node ${NODE} for Windows, under wine: the smoke test`, async () => {
  await required(installFromDebian('wine', ['wine', 'wine64', 'binutils'], await hasProgram('ld')))
  const tarball = await pack()
  const [project, prefix] = [temporaryFolder('windows'), temporaryFolder('wine')]
  const env = {
    WINEPREFIX: prefix,
    // Where the server makes the folder of its socket, which it does not remove.
    TMPDIR: temporaryFolder('wineserver'),
    WINEDEBUG: '-all',
    // No downloads of .NET and of a browser, and no entries in the user's menus.
    WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
    // The encoding of file names.
    LC_ALL: 'C.UTF-8',
    DISPLAY: undefined,
    NODE_OPTIONS: '--require ./no-keep-alive.cjs',
    NODE_COMPILE_CACHE: undefined,
  }
  // Wine's server and programs leave our process groups. This ends those of our prefix alone.
  const endWine = (): void => {
    for (const flag of ['--kill', '--wait']) {
      spawnSync('wineserver', [flag], { env: { ...process.env, ...env }, timeout: 30_000 })
    }
  }
  const forget = onEnd(endWine)
  const log = join(project, 'wine.log')
  // Under wine, Node cannot use a pipe of Linux as a standard stream.
  const wine = async (...args: readonly string[]): Promise<void> => {
    const line = ['-c', 'exec wine "$@" </dev/null >"$0" 2>&1', log, ...args]
    const { code } = await run('sh', line, { cwd: project, env, timeoutMs: SMOKE_TIMEOUT_MS })
    expect(code, `wine ${args.join(' ')}:\n${readFileSync(log, 'utf8')}`).toBe(0)
  }
  try {
    const [node] = await Promise.all([
      installNodeForWindows(NODE),
      installForWindows(project, tarball),
      wine('winecfg', '-v', 'win10'),
    ])
    await addRandomLibrary(join(prefix, 'drive_c', 'windows', 'system32'))
    await wine(join(node, 'node.exe'), 'smoke.js')
  } finally {
    endWine()
    forget()
  }
})

async function installForWindows(project: string, tarball: string): Promise<void> {
  writeSmokeProject(project)
  writeFileSync(join(project, 'no-keep-alive.cjs'), NO_KEEP_ALIVE)
  const flags = ['--os=win32', '--cpu=x64', '--ignore-scripts', '--prefer-offline', '--no-audit']
  const args = ['install', ...flags, tarball, ...smokePackages('win32')]
  await runOk('npm', args, { cwd: project, timeoutMs: INSTALL_TIMEOUT_MS })
}

async function addRandomLibrary(cwd: string): Promise<void> {
  writeFileSync(join(cwd, 'random.def'), RANDOM_LIBRARY)
  const args = ['-m', 'i386pep', '--shared', '-o', 'bcryptprimitives.dll', 'random.def']
  await runOk('ld', args, { cwd })
}
