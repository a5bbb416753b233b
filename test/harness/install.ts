/**
 * Installs the programs that a suite needs, through the package managers' ordinary clients. Each function returns how to
 * start the program, or why it cannot be had here, which the suite shows as a skip.
 */
import { existsSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'

import { hasProgram, projectRoot, runOk } from './processes.ts'
import type { Suite } from './suite.ts'

export type Installed =
  | { readonly command: readonly string[]; readonly missing?: undefined }
  | { readonly missing: string }

/**
 * Installs a program for `suite`: its command; undefined when that failed (reported as a failure) or when its toolchain
 * is missing here (reported as a skip).
 */
export async function installOrReport(
  suite: Suite,
  name: string,
  install: () => Promise<Installed>,
): Promise<readonly string[] | undefined> {
  const found: Installed[] = []
  await suite.attempt(`${name}: install`, async () => void found.push(await install()))
  const [installed] = found
  if (installed?.missing === undefined) return installed?.command
  suite.skip(name, installed.missing)
  return undefined
}

export const cache = join(projectRoot, '.cache')
export const INSTALL_TIMEOUT_MS = 600_000

/** Installs the Debian packages that `program` needs, unless it is there and `hasTheRest` that they bring. */
export async function installFromDebian(
  program: string,
  packages: readonly string[],
  hasTheRest = true,
): Promise<Installed> {
  if (hasTheRest && (await hasProgram(program))) return { command: [program] }
  if (!(await hasProgram('apt-get'))) return { missing: `no ${program} and no apt-get here` }
  if (process.getuid?.() !== 0) {
    return { missing: `no ${program} here, and only root may install it` }
  }
  const options = { timeoutMs: INSTALL_TIMEOUT_MS, env: { DEBIAN_FRONTEND: 'noninteractive' } }
  await runOk('apt-get', ['update', '-q'], options)
  // Suites run side by side, so another one may be installing.
  const flags = ['-y', '-q', '--no-install-recommends', '-o', 'DPkg::Lock::Timeout=300']
  await runOk('apt-get', ['install', ...flags, ...packages], options)
  return { command: [program] }
}

/** Installs packages of conda-forge, such as `etcd=3.6`, into a folder of their own. All their programs lie beside `program`. */
export async function installFromCondaForge(
  program: string,
  packages: readonly string[],
): Promise<Installed> {
  if (!(await hasProgram('micromamba'))) return { missing: 'no micromamba here' }
  const folder = await cachedFolder(packages.join(' '), (prefix) => {
    const flags = ['-y', '-q', '-p', prefix, '--override-channels', '-c', 'conda-forge']
    return runOk('micromamba', ['create', ...flags, ...packages], { timeoutMs: INSTALL_TIMEOUT_MS })
  })
  return { command: [join(folder, 'bin', program)] }
}

/** A folder in `.cache`, which `fill` creates unless an earlier call has done so to the end. */
export async function cachedFolder(
  name: string,
  fill: (folder: string) => Promise<unknown>,
): Promise<string> {
  const folder = join(cache, name.replaceAll(/[^\w.-]+/g, '-'))
  if (!existsSync(join(folder, 'complete'))) {
    rmSync(folder, { recursive: true, force: true })
    await fill(folder)
    mkdirSync(join(folder, 'complete'))
  }
  return folder
}
