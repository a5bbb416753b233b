/**
 * Finds the user who owns a TCP socket of this machine, in the tables that Linux has for that
 * (proc_net(5)). Node cannot ask the kernel about a single socket, and a busy machine has long
 * tables. So they are read off the event loop, once for all sockets that wait.
 */
import { open } from 'node:fs/promises'
import { endianness } from 'node:os'

export interface SocketEnd {
  /** An IPv4 address. */
  readonly host: string
  readonly port: number
}

/** A client with a socket for both protocols, as Java's, is in the second table. */
const TABLES = ['/proc/self/net/tcp', '/proc/self/net/tcp6']
/** Captures the local and the remote end, the user id and the inode. */
const ROW = /^ *\d+: (\S+ \S+)(?: +\S+){4} +(\d+) +\S+ +(\d+)/gm
const CHUNK_BYTES = 64 * 1024
/** The kernel may leave out a row if other sockets close while the table is read. */
const ATTEMPTS_MAX = 3

/** The reading that has not begun yet. */
let next: { readonly wanted: Set<string>; readonly users: Promise<Map<string, number>> } | null =
  null
let last: Promise<unknown> = Promise.resolve()

/**
 * Resolves with the user id, or with null if no process has such a socket. Rejects with the error
 * of the system if the tables cannot be read.
 */
export async function userOfSocket(local: SocketEnd, remote: SocketEnd): Promise<number | null> {
  const key = `${textOf(local)} ${textOf(remote)}`
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const user = (await readLater(key)).get(key)
    if (user !== undefined) return user
  }
  return null
}

function readLater(key: string): Promise<Map<string, number>> {
  if (next === null) {
    const wanted = new Set<string>()
    const users = last.then(() => {
      next = null
      return readUsers(wanted)
    })
    next = { wanted, users }
    last = users.catch(() => {})
  }
  next.wanted.add(key)
  return next.users
}

async function readUsers(wanted: ReadonlySet<string>): Promise<Map<string, number>> {
  const users = new Map<string, number>()
  const mappedPrefix = hexOf([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff])
  for (const path of TABLES) {
    for await (const rows of readRows(path)) {
      for (const [, ends = '', uid, inode] of rows.matchAll(ROW)) {
        const key = ends.replaceAll(mappedPrefix, '')
        // A socket that its process has closed has no inode, and may show user 0 whoever made it.
        if (wanted.has(key) && (inode !== '0' || uid !== '0')) users.set(key, Number(uid))
      }
      if (users.size === wanted.size) return users
    }
  }
  return users
}

/** Yields whole lines. A kernel without IPv6 has no table for it. */
async function* readRows(path: string): AsyncGenerator<string> {
  const file = await open(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return null
    throw error
  })
  if (file === null) return
  try {
    const buffer = Buffer.allocUnsafe(CHUNK_BYTES)
    for (let rest = ''; ;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, null)
      if (bytesRead === 0) return
      const text = rest + buffer.toString('latin1', 0, bytesRead)
      const end = text.lastIndexOf('\n') + 1
      rest = text.slice(end)
      yield text.slice(0, end)
    }
  } finally {
    await file.close()
  }
}

function textOf({ host, port }: SocketEnd): string {
  const address = hexOf(host.split('.').map(Number))
  return `${address}:${port.toString(16).toUpperCase().padStart(4, '0')}`
}

/** The kernel prints an address as 32-bit words in the machine's byte order. */
function hexOf(bytes: readonly number[]): string {
  const words = Buffer.from(bytes)
  return (endianness() === 'LE' ? words.swap32() : words).toString('hex').toUpperCase()
}
