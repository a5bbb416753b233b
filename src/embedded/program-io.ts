/**
 * The option `io` as programs see it. A disk's asynchronous methods were released as `…Later`, and
 * then as `…Async`. A program may implement, override and call either; the engine knows only the second.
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
} from '../io/index.ts'
import type {
  DirectFile,
  DirectoryEntry,
  Disk,
  DiskFile,
  DiskSpace,
  FileStat,
  OpenMode,
} from '../io/index.ts'
import type { ProgramDisk, ProgramIo } from '../machine/index.ts'

/**
 * Each method of our own disk has a property with this key, which points to the method itself. That
 * tells it from a program's wrapper. The symbol is global, because each entry point has its own
 * copy of this module.
 */
const BUILT_IN = Symbol.for('highwater.disk.method')

/** The default for the `io` option: the real file system, clock and random source of the host. */
export const machineIo: ProgramIo = {
  disk: /* @__PURE__ */ nodeDiskWithFormerNames(),
  clock: nodeClock,
  entropy: nodeEntropy,
}

function nodeDiskWithFormerNames(): Disk {
  for (const target of [nodeDisk, NodeDiskFile.prototype]) {
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(target))) {
      if (typeof member.value !== 'function') continue
      Reflect.set(member.value, BUILT_IN, member.value)
      Object.defineProperty(target, formerNameOf(name), member)
    }
  }
  return nodeDisk
}

function formerNameOf(name: string): string {
  return name.replace(/Async$/, 'Later')
}

const ABSENT = 0
const OURS = 1
const PROGRAMS = 2

/** Who has supplied the member `key`, which is `name` or its former name. */
function originOf(target: object, key: string, name: string): number {
  const member: unknown = Reflect.get(target, key)
  if (typeof member !== 'function') return key in target ? PROGRAMS : ABSENT
  // A Proxy around a file must bind the methods that it passes through, so a bound method of that
  // name is ours too.
  return Reflect.get(member, BUILT_IN) === member || member.name === `bound ${name}`
    ? OURS
    : PROGRAMS
}

function isOverridden(target: object, name: string): boolean {
  return [name, formerNameOf(name)].some((key) => originOf(target, key, name) === PROGRAMS)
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
export function adaptDisk(disk: ProgramDisk, warn: (message: string) => void): Disk {
  if (disk.openLater === undefined) return disk as Disk
  let hasWarned = false
  return new AdaptedDisk(disk as Disk, (target, name) => {
    const former = formerNameOf(name)
    const [origin, formerOrigin] = [originOf(target, name, name), originOf(target, former, name)]
    if (origin === PROGRAMS && formerOrigin === PROGRAMS && !hasWarned) {
      hasWarned = true
      warn(
        `The option io overrides both ${name} and its former name ${former}. Of such a pair, only the first is called`,
      )
    }
    return formerOrigin > origin ? (former as typeof name) : name
  })
}

/** Which of its two names to call a method by. The type is the same for both. */
type ChooseName = <Name extends `${string}Async`>(target: object, name: Name) => Name

/** True if our optional method `name` would bypass one of `others` that the program has overridden. */
function bypasses(target: object, name: string, ...others: string[]): boolean {
  return others.some((other) => isOverridden(target, other)) && !isOverridden(target, name)
}

class AdaptedDisk extends ForwardingDisk {
  readonly #disk: Disk
  readonly #choose: ChooseName

  constructor(disk: Disk, choose: ChooseName) {
    super(disk)
    this.#disk = disk
    this.#choose = choose
  }

  override open(path: string, mode: OpenMode): DiskFile {
    const file = super.open(path, mode)
    // A file that the program never sees needs no adapter, so appends pay nothing.
    return isOverridden(this.#disk, 'open') ? new AdaptedFile(file, this.#choose) : file
  }

  override async openAsync(path: string, mode: OpenMode): Promise<DiskFile> {
    const isPrograms = isOverridden(this.#disk, 'openAsync')
    const file = await this.#disk[this.#choose(this.#disk, 'openAsync')](path, mode)
    return isPrograms ? new AdaptedFile(file, this.#choose) : file
  }

  override async statAsync(path: string): Promise<FileStat | null> {
    if (bypasses(this.#disk, 'statAsync', 'stat')) return this.stat(path)
    return this.#disk[this.#choose(this.#disk, 'statAsync')]?.(path) ?? this.stat(path)
  }

  override async listAsync(path: string): Promise<DirectoryEntry[]> {
    if (bypasses(this.#disk, 'listAsync', 'list')) return this.list(path)
    return this.#disk[this.#choose(this.#disk, 'listAsync')]?.(path) ?? this.list(path)
  }

  override makeDirectoryAsync(path: string): Promise<void> {
    return this.#disk[this.#choose(this.#disk, 'makeDirectoryAsync')](path)
  }

  override renameAsync(from: string, to: string, kind?: 'file'): Promise<void> {
    return this.#disk[this.#choose(this.#disk, 'renameAsync')](from, to, kind)
  }

  override removeAsync(path: string): Promise<void> {
    return this.#disk[this.#choose(this.#disk, 'removeAsync')](path)
  }

  override spaceAsync(path: string): Promise<DiskSpace> {
    return this.#disk[this.#choose(this.#disk, 'spaceAsync')](path)
  }
}

class AdaptedFile extends ForwardingFile {
  readonly #file: DiskFile
  readonly #choose: ChooseName

  constructor(file: DiskFile, choose: ChooseName) {
    super(file)
    this.#file = file
    this.#choose = choose
  }

  override writeAsync(buffers: readonly Uint8Array[], position: number): Promise<number> {
    return this.#file[this.#choose(this.#file, 'writeAsync')](buffers, position)
  }

  override readAsync(target: Uint8Array, position: number): Promise<number> {
    return this.#file[this.#choose(this.#file, 'readAsync')](target, position)
  }

  override truncateAsync(sizeBytes: number): Promise<void> {
    return this.#file[this.#choose(this.#file, 'truncateAsync')](sizeBytes)
  }

  override async closeAsync(): Promise<void> {
    return this.#file[this.#choose(this.#file, 'closeAsync')]?.() ?? this.close()
  }

  override async openDirect(): Promise<DirectFile | null> {
    if (bypasses(this.#file, 'openDirect', 'write', 'writeAsync', 'sync', 'syncNow')) return null
    return super.openDirect()
  }
}
