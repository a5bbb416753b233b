/**
 * A machine's file system: names, files, capacity, locks and latency. Its processes' disks all use
 * it.
 */
import type { Prng } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Host } from '../core/timeline.ts'
import { DiskFaults } from './disk-faults.ts'
import type { DiskFault } from './disk-faults.ts'
import { PAGE_BYTES } from './file-image.ts'
import { HeldFiles } from './held-files.ts'
import { DirectoryNode, FileNode, Names, walk } from './names.ts'
import type { NameChange, Node } from './names.ts'
import { copyTree } from './snapshot.ts'
import type { DiskSnapshot, SnapshotView } from './snapshot.ts'

export interface VolumeOptions {
  readonly capacityBytes?: number
  /** The shortest and longest duration of a sync. */
  readonly syncMs?: readonly [number, number]
  /** The shortest and longest duration of an asynchronous read or write. */
  readonly transferMs?: readonly [number, number]
  /** The chance that an asynchronous call stalls, and the range of the stall's duration. */
  readonly stallChance?: number
  readonly stallMs?: readonly [number, number]
  /** Allows synchronous changes while a flush is pending. By default they fail the run. */
  readonly mayStopLoops?: boolean
  /** False gives locks no stamp, so that no write waits for a check. Default: true. */
  readonly hasLockStamps?: boolean
  /** How many files a process may have open. */
  readonly openFilesMax?: number
  /** Files offer `openDirect`, as on ext4 and XFS. By default the seed decides. */
  readonly hasDirectWrites?: boolean
  /** Names keep their case, but lookups ignore it, as on macOS and Windows. */
  readonly ignoresCase?: boolean
  /**
   * Open files block renames, as on Windows. `scanChance`: how often a virus scanner holds a file
   * too.
   */
  readonly holdsFiles?: { readonly scanChance: number }
}

/** The result of looking up a path. */
export interface PathLookup {
  readonly directory: DirectoryNode
  readonly name: string
  readonly node: Node | null
}

export class Volume {
  readonly machine: Host
  readonly faults = new DiskFaults()
  readonly openFilesMax: number
  readonly mayStopLoops: boolean
  readonly hasLockStamps: boolean
  readonly hasDirectWrites: boolean
  /** The number of disk calls so far. Tests use it to inject a fault into each call in turn. */
  operationCount = 0
  capacityBytes: number
  usedBytes = 0
  /**
   * File syncs succeed without storing anything, as on a drive with a volatile cache. A pattern
   * limits that to the paths that it matches.
   */
  liesAboutSyncs: boolean | RegExp = false
  /** Every sync takes this much longer. */
  extraSyncMs = 0
  /** False for a mount that gives a lock to everybody who asks. */
  hasFileLocks = true
  /** How long the check of a lock takes off the event loop. */
  lockCheckMs = 0
  /** The locked files, each with its holder's token. */
  readonly locks = new Map<FileNode, object>()
  readonly prng: Prng
  /** Null unless the volume has the rules of Windows. */
  readonly heldFiles: HeldFiles | null
  readonly #names = new Names()
  readonly #options: VolumeOptions
  #stalledUntilMs = 0

  constructor(machine: Host, options: VolumeOptions) {
    this.machine = machine
    this.#options = options
    this.capacityBytes = options.capacityBytes ?? 2 ** 40
    this.openFilesMax = options.openFilesMax ?? Infinity
    this.hasLockStamps = options.hasLockStamps ?? true
    this.mayStopLoops = options.mayStopLoops ?? false
    this.prng = machine.world.prng(`disk ${machine.name}`)
    this.hasDirectWrites =
      options.hasDirectWrites ?? machine.world.prng(`direct writes ${machine.name}`).chance(0.5)
    const { holdsFiles } = options
    this.heldFiles =
      holdsFiles === undefined
        ? null
        : new HeldFiles(machine.world, this.prng, holdsFiles.scanChance)
  }

  /** Arms a fault for a future call of any process. Returns the function that removes it. */
  inject(fault: DiskFault): () => void {
    return this.faults.inject(fault)
  }

  /** Asynchronous calls that start in the next `forMs` finish no sooner than that. */
  stall(forMs: number): void {
    const { nowMs } = this.machine.world
    this.#stalledUntilMs = Math.max(this.#stalledUntilMs, nowMs + forMs)
  }

  /** Flips one bit of what is stored at `position`. */
  flipBit(path: string, position: number, bit: number): void {
    const { image } = this.file(path)
    const byte = Buffer.alloc(1)
    if (image.read(byte, position) === 0)
      throw new Error(`Cannot flip a bit past the end of ${path}`)
    this.machine.world.note(`bit rot ${this.machine.name} ${path} ${position}.${bit}`)
    image.patch(Buffer.from([(byte[0] as number) ^ (1 << bit)]), position)
  }

  /** Replaces stored bytes, as a misdirected write does. It does not extend the file. */
  overwrite(path: string, position: number, bytes: Uint8Array): void {
    this.machine.world.note(`overwrite ${this.machine.name} ${path} ${position}+${bytes.length}`)
    this.file(path).image.patch(bytes, position)
  }

  /** Evicts clean pages from the page cache, which reveals what a failed sync has lost. */
  dropCaches(): void {
    for (const node of walk(this.#names.root)) {
      if (node.kind === 'file') node.image.dropLostPages()
    }
  }

  /** The file's bytes on the device, without its unsynced changes. */
  durableBytes(path: string): Buffer {
    return this.file(path).image.durableBytes()
  }

  /** @param keepChance how likely an unsynced page survives. By default often 0 or 1, because the extremes find most bugs. */
  powerCut(keepChance = this.prng.pick([0, 1, this.prng.float(), this.prng.float()])): void {
    this.#names.powerCut(this.prng, keepChance)
    this.locks.clear()
    this.usedBytes = 0
    for (const node of walk(this.#names.root)) {
      if (node.kind === 'directory') continue
      node.image.powerCut(this.prng, keepChance)
      node.openCount = 0
      node.linkCount = 1
      node.allocatedBytes = 0
      this.account(node)
    }
  }

  /**
   * Copies the directory at `path`, also while programs write to it. One that does not exist counts
   * as empty. Draws no random number.
   */
  snapshot(path = '/', view: SnapshotView = 'files'): DiskSnapshot {
    const node = this.node(path)
    return { path, tree: node?.kind === 'directory' ? copyTree(node, view) : new DirectoryNode() }
  }

  /**
   * Replaces all that is in the directory at `path` by a snapshot of this or another volume, and
   * syncs it. Stop the programs that use the directory first. Draws no random number.
   */
  restore(snapshot: DiskSnapshot, path = snapshot.path): void {
    let directory = this.#names.root
    for (const name of partsOf(path)) {
      const next = this.#place(directory, name).node ?? this.#createDirectory(directory, name)
      if (next.kind === 'file') throw new DiskError('EXISTS', 'restore', path)
      this.beginDirectorySync(directory)()
      directory = next
    }
    if ([...walk(directory)].some((node) => node.kind === 'file' && node.openCount > 0)) {
      throw new Error(`Cannot restore ${path} on ${this.machine.name}: a file in it is open`)
    }
    this.machine.world.note(`restore ${this.machine.name} ${path}`)
    for (const [name, node] of directory.entries) this.remove({ directory, name, node })
    for (const [name, node] of copyTree(snapshot.tree, 'files').entries) {
      this.#names.apply(node, [{ directory, name, node }])
    }
    this.beginDirectorySync(directory)()
    for (const node of walk(directory)) if (node.kind === 'file') this.account(node)
  }

  /** How long the device takes for a call. */
  latencyMs(operation: 'sync' | 'transfer'): number {
    const { syncMs = [0.1, 3], transferMs = [0.02, 0.5] } = this.#options
    const { stallChance = 0, stallMs = [50, 500] } = this.#options
    const between = ([from, to]: readonly [number, number]): number =>
      from + this.prng.float() * (to - from)
    let ms = between(operation === 'sync' ? syncMs : transferMs)
    if (operation === 'sync') ms += this.extraSyncMs
    if (stallChance > 0 && this.prng.chance(stallChance)) ms += between(stallMs)
    return Math.max(ms, this.#stalledUntilMs - this.machine.world.nowMs)
  }

  /** Whether programs see something at `path`. */
  has(path: string): boolean {
    try {
      return this.find(path, 'find').node !== null
    } catch (error) {
      if (error instanceof DiskError) return false
      throw error
    }
  }

  /** The file that programs see at `path`. Throws NOT_FOUND. */
  file(path: string): FileNode {
    const { node } = this.find(path, 'find')
    if (node?.kind !== 'file') throw new DiskError('NOT_FOUND', 'find', path)
    return node
  }

  /** Looks a path up. Throws NOT_FOUND when a directory on the way is missing. */
  find(path: string, action: string): PathLookup {
    const parts = partsOf(path)
    const name = parts.pop()
    if (name === undefined) throw new DiskError('OTHER', action, path, new Error('it is the root'))
    let directory = this.#names.root
    for (const part of parts) {
      const next = this.#place(directory, part).node
      if (next?.kind !== 'directory') throw new DiskError('NOT_FOUND', action, path)
      directory = next
    }
    return this.#place(directory, name)
  }

  /** The node at a path, which may be the root. Null if there is none. */
  node(path: string): Node | null {
    let node: Node | null = this.#names.root
    for (const part of partsOf(path)) {
      if (node?.kind !== 'directory') return null
      node = this.#place(node, part).node
    }
    return node
  }

  createFile({ directory, name }: PathLookup): FileNode {
    const node = new FileNode()
    node.modifiedMs = this.machine.wallMs
    node.linkCount = 1
    this.#names.apply(node, [{ directory, name, node }])
    return node
  }

  makeDirectory(path: string): void {
    let directory = this.#names.root
    for (const name of partsOf(path)) {
      const next = this.#place(directory, name).node
      if (next?.kind === 'file') throw new DiskError('EXISTS', 'create directory', path)
      directory = next ?? this.#createDirectory(directory, name)
    }
  }

  remove({ directory, name, node }: PathLookup): void {
    if (node === null) return
    if (node.kind === 'directory') {
      for (const [child, childNode] of node.entries) {
        this.remove({ directory: node, name: child, node: childNode })
      }
    }
    this.#names.apply(node, [{ directory, name, node: null }])
    this.#unlink(node)
  }

  rename(from: PathLookup, to: PathLookup): void {
    if (from.node === null || from.node === to.node) return
    const changes: NameChange[] = [
      { directory: from.directory, name: from.name, node: null },
      { directory: to.directory, name: to.name, node: from.node },
    ]
    this.#names.apply(from.node, changes)
    if (to.node !== null) this.#unlink(to.node)
  }

  /** Begins the sync of a directory. Returns the function that completes it. */
  beginDirectorySync(directory: DirectoryNode): () => void {
    const mark = this.#names.beginSync()
    return () => this.#names.completeSync(directory, mark)
  }

  /** The size up to `sizeBytes` that the file can reach with the free space. */
  fitting(node: FileNode, sizeBytes: number): number {
    const room = this.capacityBytes - this.usedBytes + node.allocatedBytes
    return Math.min(sizeBytes, Math.floor(Math.max(0, room) / PAGE_BYTES) * PAGE_BYTES)
  }

  /** Updates the used space after a file has changed. */
  account(node: FileNode): void {
    const isInUse = node.linkCount > 0 || node.openCount > 0
    const pages = Math.ceil(node.image.sizeBytes / PAGE_BYTES)
    const allocatedBytes = isInUse ? pages * PAGE_BYTES : 0
    this.usedBytes += allocatedBytes - node.allocatedBytes
    node.allocatedBytes = allocatedBytes
  }

  /** The entry that `name` means, with its name as the directory spells it. */
  #place(directory: DirectoryNode, name: string): PathLookup {
    const exact = directory.entries.get(name) ?? null
    if (exact === null && this.#options.ignoresCase === true) {
      const wanted = name.toLowerCase()
      for (const [spelling, node] of directory.entries) {
        if (spelling.toLowerCase() === wanted) return { directory, name: spelling, node }
      }
    }
    return { directory, name, node: exact }
  }

  #createDirectory(directory: DirectoryNode, name: string): DirectoryNode {
    const node = new DirectoryNode()
    node.modifiedMs = this.machine.wallMs
    this.#names.apply(node, [{ directory, name, node }])
    return node
  }

  #unlink(node: Node): void {
    if (node.kind === 'directory') return
    node.linkCount -= 1
    this.account(node)
  }
}

/** The components of a path. Relative paths start at the root too. */
function partsOf(path: string): string[] {
  const parts: string[] = []
  for (const part of path.split('/')) {
    if (part === '..') parts.pop()
    else if (part !== '' && part !== '.') parts.push(part)
  }
  return parts
}
