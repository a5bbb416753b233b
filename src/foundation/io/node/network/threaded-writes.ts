/**
 * Lets libuv's thread pool copy a long response into the kernel, which is most of what a consumer
 * costs. That needs the socket's descriptor (`socket-hooks.ts`). Without that hook, the
 * event loop writes as usual.
 */
import { writev } from 'node:fs'
import type { Socket } from 'node:net'
import { availableParallelism } from 'node:os'
import { beforeClose, descriptorOf } from './socket-hooks.ts'

/** A shorter write costs the loop less than handing it over. */
const BYTES_MIN = 256 * 1024
/** Beyond this the loop writes by itself. The disks need the pool's other threads. */
const THREADS_MAX = 4

/** How many more writes may begin. Unknown until the first long one. */
let freeThreads: number | undefined

function threadsAllowed(): number {
  // The end of a worker closes its descriptors without asking its sockets.
  const { isMainThread } = process.getBuiltinModule('node:worker_threads')
  return isMainThread && availableParallelism() > 1 ? THREADS_MAX : 0
}

/** One plain socket's writes in the pool, one at a time. */
export class ThreadedWrites {
  /** The size of the write under way; 0 if there is none. */
  openBytes = 0
  readonly #socket: Socket
  #isGuarded = false
  #close: (() => void) | null = null

  constructor(socket: Socket) {
    this.#socket = socket
  }

  /**
   * Returns false if the loop should write. Otherwise calls `done` later, with what the kernel has
   * not taken. The socket must have nothing queued, and get nothing until then.
   */
  offer(buffers: Buffer[], sizeBytes: number, done: (rest: Buffer[]) => void): boolean {
    if (sizeBytes < BYTES_MIN || (freeThreads ??= threadsAllowed()) === 0) return false
    const descriptor = descriptorOf(this.#socket)
    if (descriptor === null) return false
    this.#guardDescriptor()
    freeThreads -= 1
    this.openBytes = sizeBytes
    writev(descriptor, buffers, (error, writtenBytes) => {
      freeThreads = (freeThreads as number) + 1
      this.openBytes = 0
      if (this.#close !== null) this.#close()
      // The socket's own write then waits for room, or meets the error again and reports it.
      else done(error === null ? after(writtenBytes, buffers) : buffers)
    })
    return true
  }

  /**
   * Puts off the close of the socket while a thread writes. Otherwise another connection or a
   * segment could get the descriptor's number, and with it the bytes.
   */
  #guardDescriptor(): void {
    if (this.#isGuarded) return
    this.#isGuarded = true
    beforeClose(this.#socket, (close) => {
      if (this.openBytes === 0) close()
      else this.#close = close
    })
  }
}

/** What follows the first `sizeBytes` of the buffers. */
function after(sizeBytes: number, buffers: readonly Buffer[]): Buffer[] {
  const rest: Buffer[] = []
  let skippedBytes = sizeBytes
  for (const buffer of buffers) {
    if (skippedBytes < buffer.length) rest.push(buffer.subarray(skippedBytes))
    skippedBytes = Math.max(0, skippedBytes - buffer.length)
  }
  return rest
}
