/** Installs the programs that a suite needs, through the package managers' ordinary clients. */
import { join } from 'node:path'

import { hasProgram, runOk, temporaryFolder } from './processes.ts'
import { cache, cachedFolder, exclusively } from './shared-folders.ts'

/** How to start a program, or why it cannot be had here. */
export type Installed =
  | { readonly command: readonly string[]; readonly missing?: undefined }
  | { readonly missing: string }

export const INSTALL_TIMEOUT_MS = 1_800_000

/** For the suites: one that lacks its program fails and says so, because a skip would pass. */
export async function required(installing: Promise<Installed>): Promise<readonly string[]> {
  const installed = await installing
  if (installed.missing !== undefined) throw new Error(`Cannot run this test: ${installed.missing}`)
  return installed.command
}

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
  const flags = ['-y', '-q', '--no-install-recommends', '-o', 'DPkg::Lock::Timeout=300']
  await exclusively(join(cache, 'apt'), async () => {
    await runOk('apt-get', ['update', '-q'], options)
    await runOk('apt-get', ['install', ...flags, ...packages], options)
  })
  return { command: [program] }
}

/**
 * Installs a release of Debian into `root`, from the mirror that this machine uses.
 *
 * @param packages separated by commas
 */
export async function installDebian(
  release: string,
  packages: string,
  root = join(temporaryFolder('debian'), 'root'),
): Promise<string> {
  await required(installFromDebian('mmdebstrap', ['mmdebstrap', 'debian-archive-keyring']))
  const options = { timeoutMs: INSTALL_TIMEOUT_MS }
  await exclusively(join(cache, 'apt'), () => runOk('apt-get', ['update', '-q'], options))
  const targets = ['indextargets', '--format', '$(REPO_URI)', 'Label: Debian']
  const [mirror] = (await runOk('apt-get', targets, options)).stdout.split('\n')
  if (!mirror) throw new Error(`Cannot install Debian ${release}: apt has no mirror of Debian`)
  const flags = ['--variant=apt', '--dpkgopt=force-unsafe-io', `--include=${packages}`]
  // Its mounts end with the namespace, even if it is killed.
  await runOk('unshare', ['--mount', 'mmdebstrap', ...flags, release, root, mirror], options)
  return root
}

/** Installs packages of conda-forge, such as `etcd=3.6`, into a folder of their own. All their programs lie beside `program`. */
export async function installFromCondaForge(
  program: string,
  packages: readonly string[],
): Promise<Installed> {
  if (!(await hasProgram('micromamba'))) return { missing: 'no micromamba here' }
  const folder = await cachedFolder(packages.join(' '), (prefix) => {
    const flags = ['-y', '-q', '-p', prefix, '--override-channels', '-c', 'conda-forge']
    return exclusively(join(cache, 'micromamba'), () =>
      runOk('micromamba', ['create', ...flags, ...packages], { timeoutMs: INSTALL_TIMEOUT_MS }),
    )
  })
  return { command: [join(folder, 'bin', program)] }
}

/** Installs packages of npm, such as `publint@0.3.25`, into a folder of their own. Returns the folder of their programs. */
export async function installFromNpm(packages: readonly string[]): Promise<string> {
  const folder = await cachedFolder(packages.join(' '), (prefix) => {
    const flags = ['--prefix', prefix, '--ignore-scripts', '--no-audit', '--no-fund']
    return runOk('npm', ['install', ...flags, ...packages], { timeoutMs: INSTALL_TIMEOUT_MS })
  })
  return join(folder, 'node_modules', '.bin')
}
