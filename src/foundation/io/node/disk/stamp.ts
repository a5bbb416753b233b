/**
 * The stamp file `highwater.holder`, which identifies the holder of a directory's lock. Each check
 * reads the file again, because a shared folder or FUSE may answer `stat` from a cache for a second
 * or more. The file is never flushed: a power cut ends the lock's holder too.
 */
import {
  close,
  open,
  read,
  readFileSync,
  readlinkSync,
  statfsSync,
  unlink,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { HOLDER_FILE } from '../../lock/file-lock.ts'
import type { Stamp } from '../../lock/file-lock.ts'
import { nodeEntropy } from '../entropy.ts'
import { block } from './block.ts'

interface Holder {
  readonly id: string
  readonly leaseMs: number
  readonly pid: number
  /** Where `pid` names that process. */
  readonly host: string | null
}

/** No stamp delays a start for longer. */
const LEASE_MS_MAX = 2_000
/**
 * A library's wait is shorter than this. It blocks, which no fake timer can stop, and it is not worth
 * a look at other processes, for which Deno asks its user.
 */
const SHORT_MS = 20
const STAMP_BYTES_MAX = 1024
/** A nearly full disk needs what it has left to open the log and delete records. */
const SPARE_BLOCKS = 16
const SPARE_FILES = 16

export class StampFile implements Stamp {
  readonly #dir: () => string
  readonly #isHeldAsync: () => Promise<boolean>
  /** What we have left there. Empty for no file; null if the disk could not tell. */
  #text: string | null = null
  #closed: Promise<void> | null = null

  constructor(dir: () => string, isHeldAsync: () => Promise<boolean>) {
    this.#dir = dir
    this.#isHeldAsync = isHeldAsync
  }

  write(leaseMs: number): number {
    const id = nodeEntropy.randomBytes(8).toString('hex')
    const host = leaseMs < SHORT_MS ? null : thisHost()
    const text = `${JSON.stringify({ id, leaseMs, pid: process.pid, host } satisfies Holder)}\n`
    const put = (flag: string) => failureOf(() => writeFileSync(this.#path, text, { flag }))
    this.#text = text
    const hasRoom = hasRoomIn(this.#dir())
    // Of two that begin at once, only one creates the file.
    const failure = hasRoom ? put('wx') : 'ENOSPC'
    if (failure === null) return 0
    const earlier = this.#read()
    if (failure !== 'EEXIST' && earlier === '') {
      this.#text = ''
      return 0
    }
    // In place, for a holder whose mount remembers the name. Another user's file must go first.
    if (put('w') !== null) {
      failureOf(() => unlinkSync(this.#path))
      if (put('w') !== null) this.#text = this.#read()
    }
    return leaseIn(earlier, host) ?? leaseMs
  }

  isOurs(): boolean {
    return this.#matches(this.#read())
  }

  async checkAsync(): Promise<{ isHeld: boolean; isOurs: boolean }> {
    const reading = this.#readAsync()
    return { isHeld: await this.#isHeldAsync(), isOurs: this.#matches(await reading) }
  }

  async remove(): Promise<void> {
    await this.#closed
    return new Promise((resolve) => unlink(this.#path, () => resolve()))
  }

  nowMs(): number {
    // The fake timers of test runners leave this clock alone.
    return process.uptime() * 1000
  }

  async sleep(delayMs: number): Promise<void> {
    if (delayMs < SHORT_MS) block(delayMs)
    else await new Promise((resolve) => void setTimeout(resolve, delayMs))
  }

  get #path(): string {
    return `${this.#dir()}/${HOLDER_FILE}`
  }

  #read(): string | null {
    try {
      return readFileSync(this.#path, 'utf8')
    } catch (error) {
      return textAfter(error)
    }
  }

  /** Takes two turns of the event loop, where `readFile` takes four. */
  #readAsync(): Promise<string | null> {
    return new Promise((resolve) => {
      open(this.#path, 'r', (failure, descriptor) => {
        if (failure) return resolve(textAfter(failure))
        const bytes = Buffer.alloc(STAMP_BYTES_MAX)
        read(descriptor, bytes, 0, bytes.length, 0, (error, count) => {
          this.#closed = new Promise((done) => close(descriptor, () => done()))
          resolve(error ? null : bytes.toString('utf8', 0, count))
        })
      })
    })
  }

  #matches(text: string | null): boolean {
    return text === null || this.#text === null || text === this.#text
  }
}

function textAfter(error: unknown): '' | null {
  return (error as NodeJS.ErrnoException).code === 'ENOENT' ? '' : null
}

/** 0 if the holder has ended; null if the text is no stamp. */
function leaseIn(text: string | null, ownHost: string | null): number | null {
  try {
    const { leaseMs, pid, host } = JSON.parse(text ?? '') as Holder
    const isNeighbour = ownHost !== null && host === ownHost
    if (isNeighbour && failureOf(() => process.kill(pid, 0)) === 'ESRCH') return 0
    return leaseMs > 0 ? Math.min(leaseMs, LEASE_MS_MAX) : null
  } catch {
    return null
  }
}

/** Differs between containers, and between a virtual machine and its host. Null if unknown. */
function thisHost(): string | null {
  try {
    if (process.platform !== 'linux')
      return `${process.platform} ${process.getBuiltinModule('node:os').hostname()}`
    const bootId = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
    return `${bootId} ${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return null
  }
}

/** A file system that cannot tell fails, or reports a total of 0. */
function hasRoomIn(dir: string): boolean {
  try {
    const { blocks, bavail, files, ffree } = statfsSync(dir)
    return (blocks === 0 || bavail >= SPARE_BLOCKS) && (files === 0 || ffree >= SPARE_FILES)
  } catch {
    return true
  }
}

/** The error's code, or null if the call succeeds. */
function failureOf(call: () => unknown): string | null {
  try {
    call()
    return null
  } catch (error) {
    return (error as NodeJS.ErrnoException).code ?? 'UNKNOWN'
  }
}
