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
import { basename, dirname, join } from 'node:path'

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
    readonly Entrypoint: readonly string[] | null
    readonly Cmd: readonly string[]
    readonly Volumes: Readonly<Record<string, unknown>>
    readonly Healthcheck: { readonly Test: readonly string[] }
  }
}

const DOCKERFILE = 'deploy/image/Dockerfile'
const PROGRAMS =
  'sh bash env cat chmod chown cp grep ln mkdir mv nc rm sed setpriv sleep touch'.split(' ')
/** Native addons load these, and Node itself may not. */
const LIBRARIES = ['libdl.so.2', 'libm.so.6', 'libpthread.so.0', 'librt.so.1']

/** It is built once for each test run. */
export async function buildImage(): Promise<Image> {
  const folder = await folderOfRun('image', async (output) => {
    const firstStage = isLong
      ? await npmAccess()
      : [`--build-context=build=${await installTarball()}`]
    const base = '--build-arg=BASE=localhost/base'
    await build(output, [...firstStage, `--file=${DOCKERFILE}`, base, '.'])
  })
  return imageIn(folder)
}

/** Builds the Dockerfile of a user's project, on our base in place of the one that it names. */
export async function buildProjectImage(context: string): Promise<Image> {
  const folder = temporaryFolder('image')
  await build(folder, [...(await npmAccess()), '--from=localhost/base', context])
  return imageIn(folder)
}

/** Puts this program of Node into the files of an image. */
export async function replaceNode(root: string, node: string): Promise<void> {
  copyInto(root, node, 'usr/local/bin/node')
  for (const library of await librariesOf([node])) addLibrary(root, library)
}

/** Puts this machine's npm beside the Node of an image. */
export async function addNpm(root: string): Promise<void> {
  const [npm = ''] = await pathsOf(['npm'])
  copyInto(root, join(realpathSync(npm), '..', '..'), 'usr/local/lib/npm')
  symlinkSync('../lib/npm/bin/npm-cli.js', join(root, 'usr/local/bin/npm'))
}

function imageIn(folder: string): Image {
  const config = JSON.parse(readFileSync(join(folder, 'config.json'), 'utf8')) as Image['config']
  return { root: join(folder, 'root'), config }
}

async function build(folder: string, args: readonly string[]): Promise<void> {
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
  const flags = ['--isolation=chroot', '--pull-never', '--format=docker', '--tag=highwater']
  await buildah('bud', ...flags, ...args)

  const inspected = await buildah('inspect', '--type=image', 'localhost/highwater')
  const { config } = (JSON.parse(inspected) as { Docker: Pick<Image, 'config'> }).Docker
  const container = await buildah('from', '--pull-never', 'localhost/highwater')
  renameSync(await buildah('mount', container), join(folder, 'root'))
  rmSync(store, { recursive: true, force: true })
  writeFileSync(join(folder, 'config.json'), JSON.stringify(config))
}

/** Returns a folder with what the first stage leaves: `highwater` and `aws-sdk`, both installed. */
async function installTarball(): Promise<string> {
  const cwd = temporaryFolder('stage')
  writeFileSync(join(cwd, 'package.json'), '{}')
  const flags = ['--install-strategy=shallow', '--ignore-scripts', '--prefer-offline', '--no-audit']
  await runOk('npm', ['install', ...flags, await pack()], { cwd, timeoutMs: INSTALL_TIMEOUT_MS })
  const stage = join(cwd, 'node_modules')
  cpSync(join(projectRoot, 'deploy/image/bin'), join(stage, 'highwater/image'), { recursive: true })
  const sdk = join(stage, 'aws-sdk')
  cpSync(join(projectRoot, 'deploy/image/aws-sdk'), sdk, { recursive: true })
  await runOk('npm', ['ci', '--prefix', sdk], { timeoutMs: INSTALL_TIMEOUT_MS })
  return stage
}

/** Lets npm in the build reach the registry as it does on this machine, and use its cache. */
async function npmAccess(): Promise<string[]> {
  const packages = await npmSetting('cache')
  mkdirSync(packages, { recursive: true })
  return [
    `--build-arg=NPM_CONFIG_REGISTRY=${await npmSetting('registry')}`,
    `--volume=${packages}:/root/.npm`,
  ]
}

export async function npmSetting(name: string): Promise<string> {
  return (await runOk('npm', ['config', 'get', name])).stdout.trim()
}

async function fillBase(root: string): Promise<void> {
  const copy = (from: string, to: string): void => copyInto(root, from, to)
  for (const dir of ['bin', 'lib', 'lib64']) {
    mkdirSync(join(root, 'usr', dir), { recursive: true })
    symlinkSync(`usr/${dir}`, join(root, dir))
  }
  for (const dir of ['dev', 'etc', 'proc', 'root', 'tmp', 'usr/sbin']) mkdirSync(join(root, dir))
  chmodSync(root, 0o755)
  chmodSync(join(root, 'tmp'), 0o1777)
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\n')
  writeFileSync(join(root, 'etc/hosts'), '')

  const programs = await pathsOf(PROGRAMS)
  for (const program of programs) copy(program, program.replace(/.*\//, 'usr/bin/'))
  await replaceNode(root, process.execPath)
  await addNpm(root)
  const libraries = await librariesOf(programs)
  const libc = [...libraries].find((path) => path.endsWith('/libc.so.6')) ?? ''
  for (const name of LIBRARIES) libraries.add(join(dirname(libc), name))
  for (const library of libraries) addLibrary(root, library)

  const certificates = process.env['NODE_EXTRA_CA_CERTS']
  if (certificates) copy(certificates, 'root/ca.pem')
  const npmrc = [
    `registry=${await npmSetting('registry')}`,
    'prefer-offline=true',
    ...(certificates ? ['cafile=/root/ca.pem'] : []),
  ]
  writeFileSync(join(root, 'root/.npmrc'), `${npmrc.join('\n')}\n`)
}

/** The image has no cache of the loader, which therefore finds nothing in a folder such as `/opt`. */
function addLibrary(root: string, path: string): void {
  copyInto(root, path, /^(\/usr)?\/lib/.test(path) ? path : join('usr/lib', basename(path)))
}

function copyInto(root: string, from: string, to: string): void {
  cpSync(realpathSync(from), join(root, to), { recursive: true })
}

async function librariesOf(programs: readonly string[]): Promise<Set<string>> {
  return new Set((await runOk('ldd', programs)).stdout.match(/\/\S+(?= \(0x)/g))
}

async function pathsOf(programs: readonly string[]): Promise<string[]> {
  return (await runOk('which', programs)).stdout.trim().split('\n')
}
