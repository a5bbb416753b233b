/**
 * Makes a flush empty the drive's cache on runtimes that omit this step, or warns if it cannot.
 *
 * On macOS only fcntl's F_FULLFSYNC empties the drive's cache; see fsync(2) there. Node calls it
 * (libuv, `src/unix/fs.c`), and so does Deno (Rust's `File::sync_data`). Bun calls plain fdatasync
 * (`src/runtime/node/node_fs.rs`), so there we call it ourselves. On Linux and Windows all three
 * ask for a full flush.
 */

/** From `sys/fcntl.h`. It takes no argument, so the call needs no variadic convention. */
const F_FULLFSYNC = 51

type Fcntl = (descriptor: number, command: number) => number

interface BunFfi {
  dlopen(library: string, symbols: object): { symbols: { fcntl: Fcntl } }
}

let fcntl: Fcntl | undefined

function isFlushWeak(): boolean {
  return process.platform === 'darwin' && process.versions['bun'] !== undefined
}

/** Null if this Bun cannot call it. */
function loadFcntl(): Fcntl | null {
  try {
    const ffi = process.getBuiltinModule('bun:ffi') as BunFfi
    const signature = { args: ['i32', 'i32'], returns: 'i32' }
    return (fcntl ??= ffi.dlopen('/usr/lib/libSystem.B.dylib', { fcntl: signature }).symbols.fcntl)
  } catch {
    return null
  }
}

/**
 * Call it after each flush. It blocks for a few milliseconds where it acts. As in libuv, the flush
 * stands if the call fails, which it does on a file system that lacks it.
 */
export function emptyDriveCache(descriptor: number): void {
  if (isFlushWeak()) loadFcntl()?.(descriptor, F_FULLFSYNC)
}

/** Says why a flush may not survive a power cut on this runtime, or returns null if it does. */
export function weakFlushWarning(): string | null {
  if (!isFlushWeak() || loadFcntl() !== null) return null
  return "Bun on macOS does not empty the drive's cache when it flushes, and bun:ffi is not available to do so: a power cut can lose or damage records that were acknowledged as durable. Use Node.js for data that must survive one"
}
