/**
 * Private hooks: uses of undocumented internals of Node.js. A node works without them, and
 * docs/internals/private-hooks.md says what each gains.
 *
 * An internal may exist and still be unsafe to use: Bun has a socket's descriptor too, but closes
 * it without asking. So each hook first checks {@link allowsPrivateHooks}, and then that the
 * internal exists. If either check fails, the hook changes nothing and returns null or false, and
 * its caller uses the public API. The hooks of sockets are in `foundation/io/node/network/socket-hooks.ts`.
 */
import type { Transform } from 'node:stream'

/** The major versions between which test/package/hooks.e2e.ts has shown the hooks to be safe. */
const TESTED_NODES = { first: 26, last: 26 }

type Versions = Readonly<Record<string, string | undefined>>

/** True on Bun and Deno, which have Node's interface on top of other code. */
export function imitatesNode(versions: Versions = process.versions): boolean {
  return 'bun' in versions || 'deno' in versions
}

/** True on Node.js itself, in a tested version. Electron has a Node with another TLS library. */
export function allowsPrivateHooks(versions: Versions = process.versions): boolean {
  if (imitatesNode(versions) || 'electron' in versions) return false
  const major = Number.parseInt(versions['node'] ?? '', 10)
  return major >= TESTED_NODES.first && major <= TESTED_NODES.last
}

/** The native decoder of a zlib stream, as `processChunkSync` in Node's lib/zlib.js drives it. */
export interface ZlibDecoder {
  /** An error destroys the stream, and closes this. */
  readonly handle: {
    reset(): void
    writeSync(
      flush: number,
      input: Buffer,
      inputStart: number,
      inputBytes: number,
      output: Buffer,
      outputStart: number,
      outputBytes: number,
    ): void
  }
  /** After a write: the bytes of output that are still free, and the bytes of input that are left. */
  readonly left: Uint32Array
}

export function zlibDecoderOf(stream: Transform): ZlibDecoder | null {
  if (!allowsPrivateHooks()) return null
  const { _handle: handle, _writeState: left } = stream as {
    _handle?: Partial<ZlibDecoder['handle']>
    _writeState?: unknown
  }
  const isKnown = typeof handle?.writeSync === 'function' && typeof handle.reset === 'function'
  return isKnown && ArrayBuffer.isView(left) ? ({ handle, left } as ZlibDecoder) : null
}

/**
 * Changes flags of V8 while it runs, for all threads of the process. So only `highwater start` may
 * cause a call. V8 warns on stderr of a flag that it does not know, and goes on.
 */
export function setV8Flags(flags: string): boolean {
  if (!allowsPrivateHooks()) return false
  try {
    process.getBuiltinModule('node:v8').setFlagsFromString(flags)
    return true
  } catch {
    return false
  }
}
