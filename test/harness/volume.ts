/**
 * A volume as in a cloud: a real ext4 on a block device whose latency and limits can be set, and
 * which can hang. `volume.c` serves its blocks from memory, so any program can run on it.
 *
 * A direct overwrite takes one operation, and an append with `fdatasync` three in a row. Needs
 * Linux, root, loop devices, FUSE and gcc, and installs Debian's `libfuse3-dev`.
 */
import { spawnSync } from 'node:child_process'
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { eventually } from './eventually.ts'
import { installFromDebian, required } from './install.ts'
import { Child, onEnd, runOk, temporaryFolder } from './processes.ts'
import { folderOfRun } from './shared-folders.ts'

/** What is missing or 0 sets no limit. */
export interface VolumeLimits {
  /** Of each read and write. Many can run at once. */
  readonly latencyMs?: number
  readonly iops?: number
  readonly mbPerSecond?: number
}

/** About the limits of AWS's gp3 without extras. The latency is our choice. */
export const CLOUD_LIMITS = { latencyMs: 1, iops: 3000, mbPerSecond: 125 } as const

/** The 64-bit numbers of `struct control` in `volume.c`. */
const CONTROL = [
  'latencyUs',
  'iops',
  'bytesPerSecond',
  'hangsUntilUs',
  'operations',
  'bytes',
] as const
type Field = (typeof CONTROL)[number]

const HANG_MS_MAX = 120_000
const FUSE_HEADERS = '/usr/include/fuse3'
const MKFS = ['-q', '-E', 'nodiscard,lazy_itable_init=0,lazy_journal_init=0']
/** A program of the system. */
const UNMOUNT = 'umount'

export class Volume {
  /** Where the file system is mounted. */
  readonly path: string
  readonly #control: string
  readonly #fuse: string
  readonly #server: Child
  readonly #forget: () => void

  private constructor(path: string, program: string, sizeMib: number) {
    const home = temporaryFolder('volume')
    this.path = path
    this.#control = join(home, 'control')
    this.#fuse = join(home, 'fuse')
    for (const folder of [path, this.#fuse]) mkdirSync(folder, { recursive: true })
    writeFileSync(this.#control, Buffer.alloc(8 * CONTROL.length))
    this.#server = new Child(program, [this.#control, String(sizeMib), this.#fuse])
    this.#forget = onEnd(() => this.#unmount())
  }

  /** Mounts an empty volume without limits. It takes memory for each block that was ever written. */
  static async mount(path: string, sizeMib = 2048): Promise<Volume> {
    const volume = new Volume(path, await buildServer(), sizeMib)
    const blocks = join(volume.#fuse, 'blocks')
    const server = volume.#server
    await eventually(
      'the blocks of a volume',
      () => !server.running || existsSync(blocks) || undefined,
    )
    if (!server.running) throw new Error(`Cannot serve a volume: ${server.lastWords()}`)
    const { stdout } = await runOk('losetup', ['--find', '--show', '--direct-io=on', blocks])
    const device = stdout.trim()
    try {
      await runOk('mkfs.ext4', [...MKFS, device])
      await runOk('mount', ['-o', 'nobarrier', device, path])
    } finally {
      // The kernel keeps a mounted device, and frees it at the unmount.
      await runOk('losetup', ['--detach', device])
    }
    return volume
  }

  limit({ latencyMs = 0, iops = 0, mbPerSecond = 0 }: VolumeLimits): void {
    this.#set('latencyUs', latencyMs * 1000)
    this.#set('iops', iops)
    this.#set('bytesPerSecond', mbPerSecond * 1e6)
  }

  /**
   * Lets no operation finish for `durationMs`; 0 ends a hang. Keep it short: it also stops a `sync`
   * of the whole machine, and a killed process ends only after it.
   */
  hang(durationMs: number): void {
    if (durationMs > HANG_MS_MAX)
      throw new RangeError(`Cannot hang for ${durationMs} ms: allowed are up to ${HANG_MS_MAX}`)
    this.#set('hangsUntilUs', Number(process.hrtime.bigint() / 1000n) + durationMs * 1000)
  }

  /** The reads and writes so far. */
  counts(): { readonly operations: number; readonly bytes: number } {
    const control = readFileSync(this.#control)
    const get = (field: Field): number => Number(control.readBigInt64LE(8 * CONTROL.indexOf(field)))
    return { operations: get('operations'), bytes: get('bytes') }
  }

  /** End the programs on it first. */
  async close(): Promise<void> {
    this.#forget()
    this.#unmount()
    await this.#server.stop(5_000)
  }

  #unmount(): void {
    this.limit({})
    this.hang(0)
    for (const folder of [this.path, this.#fuse]) spawnSync(UNMOUNT, ['--lazy', folder])
  }

  #set(field: Field, value: number): void {
    const file = openSync(this.#control, 'r+')
    writeSync(file, BigInt64Array.of(BigInt(Math.round(value))), 0, 8, 8 * CONTROL.indexOf(field))
    closeSync(file)
  }
}

async function buildServer(): Promise<string> {
  await required(installFromDebian('gcc', ['gcc', 'libfuse3-dev'], existsSync(FUSE_HEADERS)))
  const source = join(import.meta.dirname, 'volume.c')
  const folder = await folderOfRun('volume', (into) => {
    mkdirSync(into)
    const flags = ['-std=c23', '-O2', '-I', FUSE_HEADERS, '-lfuse3', '-lpthread']
    return runOk('gcc', [source, '-o', join(into, 'volume'), ...flags])
  })
  return join(folder, 'volume')
}
