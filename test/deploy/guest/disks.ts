/** The guest's two disks. It reaches no registry, so they hold everything that it needs. */
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'

import {
  INSTALL_TIMEOUT_MS,
  installDebian,
  installFromDebian,
  required,
} from '../../harness/install.ts'
import { projectRoot, runOk, temporaryFolder } from '../../harness/processes.ts'
import { cachedFolder } from '../../harness/shared-folders.ts'
import { pack } from '../../package/project.ts'
import { copyWorkingTree } from '../../package/working-tree.ts'
import { addNpm, npmSetting } from '../image/build.ts'

/** Where the guest mounts its second disk. */
export const INPUT = '/mnt/input'

const AWS_SDK = 'deploy/image/aws-sdk'
/** Those that the Dockerfile installs. */
const NPM_PROJECTS = ['.', AWS_SDK]

const PACKAGES = [
  'systemd-sysv,udev,dbus,linux-image-cloud-amd64',
  'docker.io,docker-cli,docker-buildx,docker-compose,iptables',
  'containerd,containernetworking-plugins,iproute2',
  'kcat,netcat-openbsd,curl',
  // Node loads it.
  'libatomic1',
].join()

const FILES = {
  'etc/fstab': `/dev/vdb ${INPUT} ext4 ro\n`,
  'etc/hostname': 'guest\n',
  'etc/hosts': '127.0.0.1 localhost guest\n',
  'etc/resolv.conf': '',
  'etc/systemd/system/shell.service': `[Service]
Environment=HOME=/root
ExecStart=bash ${INPUT}/shell.sh
StandardInput=tty
StandardOutput=tty
TTYPath=/dev/ttyS1
[Install]
WantedBy=multi-user.target
`,
}

export interface Disks {
  readonly system: string
  readonly root: string
  readonly input: string
}

/**
 * Installs QEMU, and makes the disks.
 *
 * @param fill puts into a folder what the guest will find in {@link INPUT}
 * @param root a file for the root disk, which is used as it is if it exists
 */
export async function prepareDisks(
  fill: (folder: string) => Promise<void>,
  root = join(temporaryFolder('disk'), 'root.img'),
): Promise<Disks> {
  await required(installFromDebian('qemu-system-x86_64', ['qemu-system-x86']))
  await required(installFromDebian('mkfs.ext4', ['e2fsprogs']))
  const system = await debianSystem()
  if (!existsSync(root)) await runLong('cp', ['--sparse=always', join(system, 'disk.img'), root])
  const folder = temporaryFolder('input')
  cpSync(join(import.meta.dirname, 'shell.sh'), join(folder, 'shell.sh'))
  await fill(folder)
  const input = join(temporaryFolder('disk'), 'input.img')
  await makeDisk(folder, input)
  return { system, root, input }
}

/** Debian with systemd and Docker: a cached folder with `disk.img`, `vmlinuz` and `initrd.img`. */
function debianSystem(): Promise<string> {
  return cachedFolder(`guest-${hashOf(JSON.stringify([PACKAGES, FILES]))}`, async (folder) => {
    const root = await installDebian('trixie', PACKAGES)
    for (const [path, text] of Object.entries(FILES)) write(join(root, path), text)
    await runLong('chroot', [root, 'systemctl', 'enable', 'shell.service'])
    mkdirSync(join(root, INPUT))
    mkdirSync(folder)
    for (const name of ['vmlinuz', 'initrd.img']) {
      cpSync(realpathSync(join(root, name)), join(folder, name))
    }
    await makeDisk(root, join(folder, 'disk.img'))
  })
}

/**
 * What stands in for `node:26-bookworm-slim`: a cached folder with `base.tar`. Beside Debian 12, Node
 * and npm, it has what the build would download: nc, and the project's packages in npm's cache.
 */
function baseImage(): Promise<string> {
  const locks = NPM_PROJECTS.map((it) =>
    readFileSync(join(projectRoot, it, 'package-lock.json'), 'utf8'),
  )
  return cachedFolder(`guest-base-${hashOf(process.version + locks.join())}`, async (folder) => {
    const root = await installDebian('bookworm', 'libatomic1,netcat-openbsd')
    cpSync(process.execPath, join(root, 'usr/local/bin/node'))
    await addNpm(root)
    const project = temporaryFolder('project')
    for (const name of ['package.json', 'package-lock.json', AWS_SDK]) {
      cpSync(join(projectRoot, name), join(project, name), { recursive: true })
    }
    const flags = ['--ignore-scripts', '--no-audit']
    for (const path of NPM_PROJECTS) {
      await runLong(
        'npm',
        ['ci', ...flags, '--cache', join(root, 'root/.npm')],
        join(project, path),
      )
    }
    write(join(root, 'root/.npmrc'), `registry=${await npmSetting('registry')}\noffline=true\n`)
    mkdirSync(folder)
    const unneeded = ['doc', 'locale', 'man'].map((name) => `--exclude=./usr/share/${name}`)
    await runLong('tar', ['-cf', join(folder, 'base.tar'), ...unneeded, '.'], root)
  })
}

/** Adds the checkout, the installed package, Node and the image's base. */
export async function addCheckout(folder: string): Promise<void> {
  await copyWorkingTree(join(folder, 'checkout'))
  const install = ['install', '--prefix', join(folder, 'installed'), '--ignore-scripts']
  await runLong('npm', [...install, '--prefer-offline', await pack()])
  cpSync(process.execPath, join(folder, 'node'))
  cpSync(join(await baseImage(), 'base.tar'), join(folder, 'base.tar'))
}

/** Returns why this machine cannot run the guest, or null. */
export function whyNoGuest(): string | null {
  if (!existsSync('/etc/debian_version') || process.arch !== 'x64') {
    return 'the guest needs Debian on x86-64'
  }
  return process.getuid?.() === 0 ? null : 'only root can install the guest'
}

async function makeDisk(folder: string, disk: string): Promise<void> {
  await runLong('mkfs.ext4', ['-q', '-d', folder, disk, '12G'])
  rmSync(folder, { recursive: true })
}

async function runLong(file: string, args: readonly string[], cwd?: string): Promise<string> {
  return (await runOk(file, args, { cwd, timeoutMs: INSTALL_TIMEOUT_MS })).stdout
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 8)
}
