/**
 * Provides the default of the option `io`, and adapts a disk that a program passes in `io` to the
 * interface that the storage engine calls.
 */
import { isAbsolute } from 'node:path'
import {
  diskAtRealPath,
  diskRelativeTo,
  ForwardingDisk,
  ForwardingFile,
  nodeClock,
  nodeDisk,
  NodeDiskFile,
  nodeEntropy,
  workingDirectory,
} from '#foundation/io'
import type { DirectFile, DirectoryEntry, Disk, DiskFile, FileStat, OpenMode } from '#foundation/io'
import { LogError } from '#storage/log'
import type { LogIo } from '#libraries/state-machine'

/**
 * Each method of our own disk has a property with this key, which points to the method itself. That
 * tells it from a program's wrapper. The symbol is global, because each entry point has its own
 * copy of this module.
 */
const BUILT_IN = Symbol.for('highwater.disk.method')

/** The default for the `io` option: the real file system, clock and random source of the host. */
export const machineIo: LogIo = {
  disk: /* @__PURE__ */ markedNodeDisk(),
  clock: nodeClock,
  entropy: nodeEntropy,
}

function markedNodeDisk(): Disk {
  for (const target of [nodeDisk, NodeDiskFile.prototype]) {
    for (const { value } of Object.values(Object.getOwnPropertyDescriptors(target))) {
      if (typeof value === 'function') Reflect.set(value, BUILT_IN, value)
    }
  }
  return nodeDisk
}

function isBuiltIn(target: object, name: string): boolean {
  const member: unknown = Reflect.get(target, name)
  if (typeof member !== 'function') return false
  // A Proxy around a file must bind the methods that it passes through, so a bound method of that
  // name is ours too.
  return Reflect.get(member, BUILT_IN) === member || member.name === `bound ${name}`
}

function isOverridden(target: object, name: string): boolean {
  return name in target && !isBuiltIn(target, name)
}

/** Lets `path` keep the meaning that it has now, whatever `process.chdir` or a deploy does later. */
export function anchorDisk(disk: Disk, path: string, isMachineDisk: boolean): Disk {
  const base = isAbsolute(path) ? null : workingDirectory()
  const anchored = base === null ? disk : diskRelativeTo(disk, base)
  if (isMachineDisk) return diskAtRealPath(anchored, path)
  if (base === null) return disk
  // A program's own disk may know no working directory, and gets the paths that it expects.
  return diskRelativeTo(disk, base, () => workingDirectory() !== base && anchored.exists(path))
}

/** Returns the disk that the engine calls. It looks up each method when it is used, as programs expect. */
export function adaptDisk(disk: Disk): Disk {
  const unknown = Object.keys(disk).find((name) => name.endsWith('Later'))
  if (unknown !== undefined) {
    const known = unknown.replace(/Later$/, 'Async')
    throw new LogError(
      'INVALID',
      `Cannot use the option io: nothing would call its disk's ${unknown}. Name it ${known}`,
    )
  }
  return Object.keys(nodeDisk).some((name) => isBuiltIn(disk, name)) ? new AdaptedDisk(disk) : disk
}

/** True if our optional method `name` would bypass one of `others` that the program has overridden. */
function bypasses(target: object, name: string, ...others: string[]): boolean {
  return others.some((other) => isOverridden(target, other)) && !isOverridden(target, name)
}

class AdaptedDisk extends ForwardingDisk {
  readonly #disk: Disk

  constructor(disk: Disk) {
    super(disk)
    this.#disk = disk
  }

  override open(path: string, mode: OpenMode): DiskFile {
    const file = super.open(path, mode)
    // A file that the program never sees needs no adapter, so appends pay nothing.
    return isOverridden(this.#disk, 'open') ? new AdaptedFile(file) : file
  }

  override async openAsync(path: string, mode: OpenMode): Promise<DiskFile> {
    const isPrograms = isOverridden(this.#disk, 'openAsync')
    const file = await super.openAsync(path, mode)
    return isPrograms ? new AdaptedFile(file) : file
  }

  override async statAsync(path: string): Promise<FileStat | null> {
    return bypasses(this.#disk, 'statAsync', 'stat') ? this.stat(path) : super.statAsync(path)
  }

  override async listAsync(path: string): Promise<DirectoryEntry[]> {
    return bypasses(this.#disk, 'listAsync', 'list') ? this.list(path) : super.listAsync(path)
  }
}

class AdaptedFile extends ForwardingFile {
  readonly #file: DiskFile

  constructor(file: DiskFile) {
    super(file)
    this.#file = file
  }

  override async openDirect(): Promise<DirectFile | null> {
    if (bypasses(this.#file, 'openDirect', 'write', 'writeAsync', 'sync', 'syncNow')) return null
    return super.openDirect()
  }
}
