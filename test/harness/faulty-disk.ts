/** Disks that fail, are slow, or stop, for a child process: a library in front of its libc (faulty-disk.c). Needs Linux and gcc. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { hasProgram, runOk, temporaryFolder } from './processes.ts'

const source = join(import.meta.dirname, 'faulty-disk.c')

export class FaultyDisk {
  /** What the child needs in its environment. */
  readonly env: Readonly<Record<string, string>>
  readonly #orders: string

  private constructor(env: Readonly<Record<string, string>>, orders: string) {
    this.env = env
    this.#orders = orders
  }

  /** Null, or why this machine cannot have one. */
  static async obstacle(): Promise<string | null> {
    if (process.platform !== 'linux') return `found ${process.platform}, wanted Linux`
    return (await hasProgram('gcc')) ? null : 'there is no gcc'
  }

  /**
   * @param folder files below it lie on that disk
   * @param options syncUs: microseconds that a flush takes besides
   */
  static async create(folder: string, options: { syncUs?: number } = {}): Promise<FaultyDisk> {
    const scratch = temporaryFolder('faulty-disk')
    const library = join(scratch, 'faulty-disk.so')
    await runOk('gcc', ['-std=c23', '-O2', '-shared', '-fPIC', '-o', library, source, '-ldl'])
    const orders = join(scratch, 'orders')
    const env = {
      LD_PRELOAD: library,
      FAULTY_DISK_FOLDER: folder,
      FAULTY_DISK_ORDERS: orders,
      FAULTY_DISK_SYNC_US: String(options.syncUs ?? 0),
      UV_USE_IO_URING: '0',
    }
    return new FaultyDisk(env, orders)
  }

  /** From now on such calls fail with EIO. */
  fail(what: 'sync' | 'write'): void {
    writeFileSync(this.#orders, what)
  }

  /** The device stops until {@link heal}: whoever needs it waits. */
  stop(): void {
    writeFileSync(this.#orders, 'stop')
  }

  heal(): void {
    rmSync(this.#orders, { force: true })
  }
}
