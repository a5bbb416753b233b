/**
 * Finds the nodes and other servers that a test file has left running in its own process, on any
 * thread. The next files share that process, and their spies would see what those nodes do.
 */
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

/** The columns of these tables, and the state of a listener, are those of proc_net(5). */
const TABLES = ['/proc/net/tcp', '/proc/net/tcp6']
const LISTENING = '0A'
/** A server that has just been told to close needs a moment. */
const LOOKS_MAX = 50

/** Returns a function that gives the ports that were opened since this call, and stay open. Linux only. */
export function watchPorts(): () => Promise<number[]> {
  const known = ownSockets()
  const opened = (): number[] => listeningPorts(ownSockets().filter((it) => !known.includes(it)))
  return async () => {
    for (let looks = 0; looks < LOOKS_MAX; looks++) {
      if (opened().length === 0) return []
      await sleep(100)
    }
    return opened()
  }
}

/** The inodes of this process's sockets. */
function ownSockets(): string[] {
  if (!existsSync('/proc/self/fd')) return []
  return readdirSync('/proc/self/fd').flatMap((fd) => {
    try {
      return /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/self/fd/${fd}`))?.[1] ?? []
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return []
      throw error
    }
  })
}

function listeningPorts(inodes: readonly string[]): number[] {
  if (inodes.length === 0) return []
  return TABLES.filter((table) => existsSync(table))
    .flatMap((table) => readFileSync(table, 'latin1').split('\n'))
    .map((line) => line.trim().split(/\s+/))
    .filter((columns) => columns[3] === LISTENING && inodes.includes(columns[9] ?? ''))
    .map(([, address = '']) => Number.parseInt(address.slice(-4), 16))
}
