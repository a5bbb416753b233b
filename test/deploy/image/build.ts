/**
 * Builds `deploy/image/Dockerfile` with buildah. There is no image registry to pull a base from, so
 * the base is put together from this machine's Node and a few of its programs.
 *
 * Only a long run builds both stages. Otherwise the run's tarball stands in for the first one.
 */
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'

import { isLong } from '../../harness/depth.ts'
import { INSTALL_TIMEOUT_MS } from '../../harness/install.ts'
import { folderOfRun } from '../../harness/shared-folders.ts'
import { projectRoot, runOk, temporaryFolder } from '../../harness/processes.ts'
import { pack } from '../../package/project.ts'

export interface Image {
  /** The folder that holds its files. */
  readonly root: string
  /** As `docker inspect` shows it. */
  readonly config: {
    readonly User: string
    readonly Env: readonly string[]
    readonly Entrypoint: readonly string[]
    readonly Cmd: readonly string[]
    readonly Volumes: Readonly<Record<string, unknown>>
    readonly Healthcheck: { readonly Test: readonly string[] }
  }
}

const DOCKERFILE = 'deploy/image/Dockerfile'
const PROGRAMS = 'sh bash env cat chmod grep ln mkdir mv nc rm setpriv touch'.split(' ')
/** Native addons load these, and Node itself may not. */
const LIBRARIES = ['libdl.so.2', 'libm.so.6', 'libpthread.so.0', 'librt.so.1']

/** It is built once for each test run. */
export async function buildImage(): Promise<Image> {
  const folder = await folderOfRun('image', build)
  const config = JSON.parse(readFileSync(join(folder, 'config.json'), 'utf8')) as Image['config']
  return { root: join(folder, 'root'), config }
}

async function build(folder: string): Promise<void> {
  const store = join(folder, 'store')
  const storage = ['--storage-driver=vfs', `--root=${store}`, `--runroot=${temporaryFolder('run')}`]
  const buildah = async (...args: string[]): Promise<string> => {
    const options = { timeoutMs: INSTALL_TIMEOUT_MS }
    return (await runOk('buildah', [...storage, ...args], options)).stdout.trim()
  }

  const base = await buildah('from', 'scratch')
  await fillBase(await buildah('mount', base))
  await buildah('config', '--env=PATH=/usr/local/bin:/usr/bin', base)
  await buildah('commit', '--rm', '--quiet', base, 'localhost/base')
  const firstStage = isLong
    ? await npmAccess()
    : [`--build-context=build=${await installTarball()}`]
  const flags = ['--isolation=chroot', '--pull-never', '--format=docker', ...firstStage]
  const names = [`--file=${DOCKERFILE}`, '--build-arg=BASE=localhost/base', '--tag=highwater']
  await buildah('bud', ...flags, ...names, '.')

  const inspected = await buildah('inspect', '--type=image', 'localhost/highwater')
  const { config } = (JSON.parse(inspected) as { Docker: Pick<Image, 'config'> }).Docker
  const container = await buildah('from', '--pull-never', 'localhost/highwater')
  renameSync(await buildah('mount', container), join(folder, 'root'))
  rmSync(store, { recursive: true, force: true })
  writeFileSync(join(folder, 'config.json'), JSON.stringify(config))
}

/** Returns a folder with what the first stage leaves: `highwater`, with its own `node_modules`. */
async function installTarball(): Promise<string> {
  const cwd = temporaryFolder('stage')
  writeFileSync(join(cwd, 'package.json'), '{}')
  const flags = ['--install-strategy=shallow', '--ignore-scripts', '--prefer-offline', '--no-audit']
  await runOk('npm', ['install', ...flags, await pack()], { cwd, timeoutMs: INSTALL_TIMEOUT_MS })
  const stage = join(cwd, 'node_modules')
  cpSync(join(projectRoot, 'deploy/image/bin'), join(stage, 'highwater/image'), { recursive: true })
  return stage
}

/** Lets npm in the build reach the registry as it does on this machine, and use its cache. */
async function npmAccess(): Promise<string[]> {
  const setting = async (name: string): Promise<string> =>
    (await runOk('npm', ['config', 'get', name])).stdout.trim()
  const packages = await setting('cache')
  mkdirSync(packages, { recursive: true })
  return [
    `--build-arg=NPM_CONFIG_REGISTRY=${await setting('registry')}`,
    `--volume=${packages}:/root/.npm`,
  ]
}

async function fillBase(root: string): Promise<void> {
  const copy = (from: string, to: string): void =>
    cpSync(realpathSync(from), join(root, to), { recursive: true })
  for (const dir of ['bin', 'lib', 'lib64']) {
    mkdirSync(join(root, 'usr', dir), { recursive: true })
    symlinkSync(`usr/${dir}`, join(root, dir))
  }
  for (const dir of ['dev', 'etc', 'proc', 'root', 'tmp']) mkdirSync(join(root, dir))
  chmodSync(root, 0o755)
  chmodSync(join(root, 'tmp'), 0o1777)
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\n')
  writeFileSync(join(root, 'etc/hosts'), '')

  const [npm = '', ...programs] = await pathsOf(['npm', ...PROGRAMS])
  for (const program of programs) copy(program, program.replace(/.*\//, 'usr/bin/'))
  copy(process.execPath, 'usr/local/bin/node')
  copy(join(realpathSync(npm), '..', '..'), 'usr/local/lib/npm')
  symlinkSync('../lib/npm/bin/npm-cli.js', join(root, 'usr/local/bin/npm'))
  const { stdout } = await runOk('ldd', [process.execPath, ...programs])
  const libraries = new Set(stdout.match(/\/\S+(?= \(0x)/g))
  const libc = [...libraries].find((path) => path.endsWith('/libc.so.6')) ?? ''
  for (const name of LIBRARIES) libraries.add(join(dirname(libc), name))
  for (const library of libraries) copy(library, library)

  const certificates = process.env['NODE_EXTRA_CA_CERTS']
  if (certificates) copy(certificates, 'root/ca.pem')
  const npmrc = ['prefer-offline=true', ...(certificates ? ['cafile=/root/ca.pem'] : [])]
  writeFileSync(join(root, 'root/.npmrc'), `${npmrc.join('\n')}\n`)
}

async function pathsOf(programs: readonly string[]): Promise<string[]> {
  return (await runOk('which', programs)).stdout.trim().split('\n')
}
