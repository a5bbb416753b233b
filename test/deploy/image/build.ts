/**
 * Builds `deploy/image/Dockerfile` with buildah. There is no image registry to pull a base from, so
 * the base is put together from this machine's Node and a few of its programs.
 */
import { createHash } from 'node:crypto'
import {
  chmodSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'

import { INSTALL_TIMEOUT_MS } from '../../harness/install.ts'
import { cache } from '../../harness/shared-folders.ts'
import { projectRoot, runOk, temporaryFolder } from '../../harness/processes.ts'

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

/** The image stays in `.cache` until a file changes from which it is built. */
export async function buildImage(): Promise<Image> {
  const folder = join(cache, 'image')
  const [root, record] = [join(folder, 'root'), join(folder, 'image.json')]
  const inputs = hashOfInputs()
  if (existsSync(record)) {
    const known = JSON.parse(readFileSync(record, 'utf8')) as Image & { inputs: string }
    if (known.inputs === inputs) return { root, config: known.config }
  }
  rmSync(folder, { recursive: true, force: true })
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
  const flags = ['--isolation=chroot', '--pull-never', '--format=docker', ...(await npmAccess())]
  const names = [`--file=${DOCKERFILE}`, '--build-arg=BASE=localhost/base', '--tag=highwater']
  await buildah('bud', ...flags, ...names, '.')

  const inspected = await buildah('inspect', '--type=image', 'localhost/highwater')
  const { config } = (JSON.parse(inspected) as { Docker: Pick<Image, 'config'> }).Docker
  const container = await buildah('from', '--pull-never', 'localhost/highwater')
  renameSync(await buildah('mount', container), root)
  rmSync(store, { recursive: true, force: true })
  writeFileSync(record, JSON.stringify({ inputs, config }))
  return { root, config }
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

function hashOfInputs(): string {
  const rules = readFileSync(join(projectRoot, '.dockerignore'), 'utf8')
  const included = [...(rules.match(/(?<=^!).*/gm) ?? []), 'deploy/image']
  const patterns = included.flatMap((path) => [path, `${path}/**`])
  const hash = createHash('sha256').update(readFileSync(import.meta.filename))
  for (const path of globSync(patterns, { cwd: projectRoot }).sort()) {
    const file = join(projectRoot, path)
    if (statSync(file).isFile()) hash.update(path).update(readFileSync(file))
  }
  return hash.digest('hex')
}
