/**
 * The address file, which tells other processes where a node listens. It is in the first log dir:
 *
 *     highwater.address        JSON. Only the holder of the log dir's own lock writes it.
 *     highwater.address.lock   locked by that node, from when it has written the file until it stops
 *
 * The file alone proves nothing, because it outlives a crash and is copied with the directory. The
 * lock does neither. So a reader that first finds the lock held, and then reads the file, knows
 * that a running node wrote it. The reader cannot test the log dir's own lock instead: that lock is
 * held before the file is written, and the test could make a start fail.
 *
 * Other versions of Highwater read the file during a deploy, so fields may only be added.
 */
import { DiskError, isFileLocked, nodeDisk } from '#foundation/io'
import type { ProcessIdentity } from '#foundation/io'

export const ADDRESS_FILE = 'highwater.address'
export const ADDRESS_LOCK = 'highwater.address.lock'
/** Of the processes that share a directory, the one that holds this lock starts the node. */
export const HOST_LOCK = 'highwater.host.lock'

export interface Addresses {
  /** The advertised `host:port` of the first listener for clients. Empty on a controller alone. */
  readonly addresses: string[]
  readonly httpUrl: string | null
  readonly schemaRegistryUrl: string | null
}

/** Bound ports by the name of a Kafka listener, or by the key of an HTTP listener. */
export type Ports = Readonly<Record<string, number>>

/** Lets a process compare its settings with the node's, without putting a password into the file. */
export interface SettingDigests {
  readonly salt: string
  /** Of PBKDF2, for values that may be secret. Without it, they have as few as the others. */
  readonly secretIterations?: number | undefined
  readonly byName: Readonly<Record<string, string>>
}

/** What a shared node adds to the file. */
export interface Sharing {
  /** The ports of the node before it. */
  readonly ports: Ports
  readonly settings: SettingDigests
}

export interface AddressFile {
  readonly owner: ProcessIdentity
  /** Of Highwater. */
  readonly version: string
  readonly clusterId: string
  readonly nodeId: number
  /** The file id of the directory. It differs in a copy. */
  readonly directory: string
  /** Null while the node starts, and after its stop. */
  readonly at: Addresses | null
  /** While the node starts, those of its predecessor. */
  readonly ports: Ports
  /** Null unless the node is shared. */
  readonly settings: SettingDigests | null
}

/** Null if no node runs on `dir`, or one that writes no such file. Throws DiskError. */
export function readRunningNode(dir: string): AddressFile | null {
  return isFileLocked(`${dir}/${ADDRESS_LOCK}`) ? readAddressFile(dir) : null
}

/** What the last node has written, which may have ended long ago. Throws DiskError. */
export function readAddressFile(dir: string): AddressFile | null {
  try {
    const file = JSON.parse(nodeDisk.readFile(`${dir}/${ADDRESS_FILE}`).toString()) as unknown
    return file instanceof Object && 'owner' in file ? (file as AddressFile) : null
  } catch (error) {
    // The file is never synced, so a power cut may leave any part of it.
    if (error instanceof SyntaxError) return null
    if (error instanceof DiskError && error.code === 'NOT_FOUND') return null
    throw error
  }
}

export function describeOwner({ owner, version }: Pick<AddressFile, 'owner' | 'version'>): string {
  return `pid ${owner.pid} on ${owner.hostname}, Highwater ${version}`
}
