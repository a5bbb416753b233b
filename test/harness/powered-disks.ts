/**
 * Disks whose power can be cut. Each is an ext4 file system on an image file; all images lie on one more ext4 file system, whose page cache plays the volatile memory of
 * the drives: a flush that the inner file system asks its device for is an fsync of the image. The cut shuts the outer file system down without a flush (EXT4_IOC_SHUTDOWN),
 * after random pages of what nobody had flushed were written, as a drive may do; afterwards both journals are replayed. Needs Linux, root, loop devices, mkfs.ext4 and python3.
 */
import { spawnSync } from 'node:child_process'
import {
  closeSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readSync,
  rmdirSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Child, hasProgram, onEnd, run, runOk, temporaryFolder } from './processes.ts'

const script = join(import.meta.dirname, 'cut-power.py')
const MIB = 1024 * 1024
/** The outer file system's own needs, and what it needs besides for each MiB on it. */
const SPARE_MIB = 48
const SPARE_SHARE = 1 / 16
const MKFS = ['-q', '-F', '-m', '0', '-E', 'nodiscard,lazy_itable_init=0']
/** With data=writeback an image is overwritten in place, and nothing else of the outer file system has to be committed. */
const DRIVES_OPTIONS = 'loop,noatime,data=writeback'
/** What people mount with, and what tears more: sizes that are on disk before the data, and commits that come often. */
const MOUNT_OPTIONS = [
  'noatime',
  'noatime,commit=1',
  'noatime,data=writeback,commit=1',
  'noatime,nodelalloc,commit=1',
  'noatime,nodelalloc,data=writeback,commit=1',
]
const SURVIVALS = [0, 0.1, 0.5, 0.9]
/** A mount namespace that another test has made holds a copy of our mounts until it ends. */
const UNMOUNT_TRIES = 3_000
const READY_MS_MAX = 60_000

export class PoweredDisks {
  /** Where the disks are mounted. */
  readonly folders: readonly string[]
  readonly #random: () => number
  readonly #image: string
  readonly #drives: string
  readonly #forget: () => void

  private constructor(folder: string, names: readonly string[], random: () => number) {
    this.folders = names.map((name) => join(folder, 'disks', name))
    this.#random = random
    this.#image = join(folder, 'drives.img')
    this.#drives = join(folder, 'drives')
    this.#forget = onEnd(() => this.#release())
  }

  /** Null, or why this machine cannot have them. */
  static async obstacle(): Promise<string | null> {
    if (process.platform !== 'linux') return `found ${process.platform}, wanted Linux`
    if (process.getuid?.() !== 0) return 'only root may mount file systems'
    for (const program of ['mkfs.ext4', 'losetup', 'mount', 'python3']) {
      if (!(await hasProgram(program))) return `there is no ${program}`
    }
    const disks = new PoweredDisks(temporaryFolder('power'), ['probe'], () => 0)
    try {
      await disks.#make(16)
      await disks.cut()
      await disks.restore()
      return null
    } catch (error) {
      return (error as Error).message.trim()
    } finally {
      await disks.close()
    }
  }

  /**
   * Makes and mounts one disk per name.
   *
   * @param random numbers in [0, 1): what survives, and how the disks are mounted
   */
  static async create(
    names: readonly string[],
    options: { readonly sizeMib: number; readonly random: () => number },
  ): Promise<PoweredDisks> {
    const disks = new PoweredDisks(temporaryFolder('power'), names, options.random)
    await disks.#make(options.sizeMib)
    return disks
  }

  /** The folder that holds the disks' mount points, each under its name. */
  get root(): string {
    return join(this.#drives, '..', 'disks')
  }

  /**
   * Cuts the power: from now on every call that needs a disk fails, and what was not flushed is gone, except by chance.
   *
   * @param rightBefore done at the last moment, when what survives by chance has been written
   */
  async cut(rightBefore = (): Promise<void> => Promise.resolve()): Promise<void> {
    const survival = SURVIVALS[Math.floor(this.#random() * SURVIVALS.length)] as number
    const seed = Math.floor(this.#random() * 1_000_000)
    const args = [script, this.#drives, String(survival), String(seed), ...this.folders]
    const child = new Child('python3', args)
    await child.waitForOutput(/^ready$/m, READY_MS_MAX)
    await rightBefore()
    child.write('now\n')
    const { code } = await child.ended
    if (code !== 0) throw new Error(`cut the power: ${child.lastWords()}`)
  }

  /** The drives take nothing and answer nothing until {@link goOn}: who waits for them waits. */
  async stop(): Promise<void> {
    await runOk('fsfreeze', ['--freeze', this.#drives])
  }

  async goOn(): Promise<void> {
    await runOk('fsfreeze', ['--unfreeze', this.#drives])
  }

  /** Power is back: mounts everything again. Nobody may have a file open on the disks. */
  async restore(): Promise<void> {
    for (const folder of this.folders) await unmount(folder)
    await unmount(this.#drives)
    await this.#mount()
  }

  async close(): Promise<void> {
    for (const folder of [...this.folders, this.#drives]) {
      await unmount(folder).catch(() => undefined)
    }
    this.#release()
    this.#forget()
  }

  async #make(sizeMib: number): Promise<void> {
    for (const folder of [this.#drives, ...this.folders]) mkdirSync(folder, { recursive: true })
    const storedMib = sizeMib * this.folders.length
    makeFile(this.#image, Math.ceil(storedMib * (1 + SPARE_SHARE)) + SPARE_MIB)
    await runOk('mkfs.ext4', [...MKFS, this.#image])
    await runOk('mount', ['-o', DRIVES_OPTIONS, this.#image, this.#drives])
    for (const [index] of this.folders.entries()) {
      makeFile(this.#imageOf(index), sizeMib)
      await runOk('mkfs.ext4', [...MKFS, this.#imageOf(index)])
      writeEveryBlock(this.#imageOf(index), sizeMib)
    }
    await runOk('sync', ['-f', this.#drives])
    await unmount(this.#drives)
    await this.#mount()
  }

  async #mount(): Promise<void> {
    await runOk('mount', ['-o', DRIVES_OPTIONS, this.#image, this.#drives])
    for (const [index, folder] of this.folders.entries()) {
      const options = MOUNT_OPTIONS[Math.floor(this.#random() * MOUNT_OPTIONS.length)] as string
      await runOk('mount', ['-o', `loop,${options}`, this.#imageOf(index), folder])
    }
  }

  #imageOf(index: number): string {
    return join(this.#drives, `${index}.img`)
  }

  /** Lets go of everything, whatever state it is in; the loop devices go with the last user of each. */
  #release(): void {
    spawnSync('fsfreeze', ['--unfreeze', this.#drives], { stdio: 'ignore' })
    const places = [...this.folders, this.#drives]
    spawnSync('sh', ['-c', 'umount --lazy --quiet "$@"', 'sh', ...places], { stdio: 'ignore' })
  }
}

/** A process that was killed may hold its files for some milliseconds more. */
async function unmount(folder: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { code, stderr } = await run('umount', [folder])
    if (code === 0) return detachElsewhere(folder)
    if (!stderr.includes('busy') || attempt === UNMOUNT_TRIES) {
      throw new Error(`umount ${folder}: ${stderr.trim()}`)
    }
    await sleep(20)
  }
}

/**
 * A mount namespace that began meanwhile, as with `ip netns exec`, has a copy of the mount, which
 * keeps the file system alive. Linux drops those copies when their mount point is removed.
 */
function detachElsewhere(folder: string): void {
  rmdirSync(folder)
  mkdirSync(folder)
}

function makeFile(path: string, sizeMib: number): void {
  const fd = openSync(path, 'w')
  ftruncateSync(fd, sizeMib * MIB)
  closeSync(fd)
}

/**
 * Later writes to the image then change nothing but data. This must follow mkfs, which leaves the
 * journal's blocks unwritten: the first write to such a block also changes the outer file system's
 * metadata, and an fsync that is under way at the cut can succeed although that change is lost.
 */
function writeEveryBlock(path: string, sizeMib: number): void {
  const fd = openSync(path, 'r+')
  const bytes = Buffer.alloc(MIB)
  for (let position = 0; position < sizeMib * MIB; position += MIB) {
    readSync(fd, bytes, 0, MIB, position)
    writeSync(fd, bytes, 0, MIB, position)
  }
  closeSync(fd)
}
