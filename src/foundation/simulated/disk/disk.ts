import { DiskError, waitingForHeldFiles } from '#foundation/io'
import type { DirectoryEntry, Disk, DiskFile, DiskSpace, FileStat, OpenMode } from '#foundation/io'
import { Violation } from '../violation.ts'
import { SimDiskFile } from './disk-file.ts'
import type { DiskGate } from './disk-gate.ts'
import { lockFile } from './lock.ts'
import type { FileNode } from './names.ts'
import type { PathLookup, Volume } from './volume.ts'

/** The Disk seam of one process, on the volume of its machine. */
export function diskOf(gate: DiskGate): Disk {
  const { process, volume } = gate
  const { world, name } = process
  const { heldFiles, mayStopLoops } = volume
  const disk = new SimDisk(gate)
  if (heldFiles === null) return disk
  return waitingForHeldFiles(disk, {
    sleep: (delayMs) =>
      new Promise((resolve) => void world.schedule(delayMs, `held file ${name}`, resolve, process)),
    block(delayMs) {
      if (!mayStopLoops && !process.isFrozen)
        world.fail(new Violation('loop', `${name} waits for a held file on its loop`))
      heldFiles.pass(delayMs)
    },
  })
}

class SimDisk implements Disk {
  readonly #gate: DiskGate
  readonly #volume: Volume

  constructor(gate: DiskGate) {
    this.#gate = gate
    this.#volume = gate.volume
  }

  open(path: string, mode: OpenMode): DiskFile {
    return this.#gate.now('open', 'open', path, () => this.#open(path, mode))
  }

  openAsync(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.#gate.later('open', 'open', path, () => this.#open(path, mode))
  }

  readFile(path: string): Buffer {
    return this.#gate.now('readFile', 'read', path, () => {
      const { image } = this.#file(path, 'read')
      const bytes = Buffer.alloc(image.sizeBytes)
      this.#gate.process.loop.chargeBytes(image.read(bytes, 0))
      return bytes
    })
  }

  writeFile(path: string, data: Uint8Array): void {
    this.#gate.now('writeFile', 'write', path, () => {
      const file = new SimDiskFile(this.#gate, path, this.#openNode(path, 'create'), false)
      try {
        file.truncate(0)
        file.write([data], 0)
      } finally {
        file.close()
      }
    })
  }

  exists(path: string): boolean {
    return this.#gate.now('stat', 'stat', path, () => this.#volume.node(path) !== null)
  }

  stat(path: string): FileStat | null {
    return this.#gate.now('stat', 'stat', path, () => this.#stat(path))
  }

  statAsync(path: string): Promise<FileStat | null> {
    return this.#gate.later('stat', 'stat', path, () => this.#stat(path))
  }

  #stat(path: string): FileStat | null {
    const node = this.#volume.node(path)
    if (node === null) return null
    const sizeBytes = node.kind === 'file' ? node.image.sizeBytes : 0
    return { kind: node.kind, sizeBytes, modifiedMs: node.modifiedMs }
  }

  list(path: string): DirectoryEntry[] {
    return this.#gate.now('list', 'list', path, () => this.#list(path))
  }

  listAsync(path: string): Promise<DirectoryEntry[]> {
    return this.#gate.later('list', 'list', path, () => this.#list(path))
  }

  #list(path: string): DirectoryEntry[] {
    const node = this.#volume.node(path)
    if (node?.kind !== 'directory') throw new DiskError('NOT_FOUND', 'list', path)
    const entries = Array.from(node.entries, ([name, { kind }]): DirectoryEntry => ({ name, kind }))
    return shuffled(entries, () => this.#volume.prng.float())
  }

  makeDirectory(path: string): void {
    this.#gate.now('makeDirectory', 'create directory', path, () =>
      this.#volume.makeDirectory(path),
    )
  }

  makeDirectoryAsync(path: string): Promise<void> {
    return this.#gate.later('makeDirectory', 'create directory', path, () =>
      this.#volume.makeDirectory(path),
    )
  }

  rename(from: string, to: string): void {
    this.#gate.now('rename', 'rename', from, () => this.#rename(from, to))
  }

  renameAsync(from: string, to: string): Promise<void> {
    return this.#gate.later('rename', 'rename', from, () => this.#rename(from, to))
  }

  #rename(from: string, to: string): void {
    const source = this.#volume.find(from, 'rename')
    const target = this.#volume.find(to, 'rename')
    if (source.node === null) throw new DiskError('NOT_FOUND', 'rename', from)
    if (target.node !== null && source.node.kind === 'directory') {
      throw new DiskError('EXISTS', 'rename', from, new Error(`${to} exists`))
    }
    if (target.node?.kind === 'directory') {
      throw new DiskError('OTHER', 'rename', from, new Error(`${to} is a directory`))
    }
    this.#volume.heldFiles?.checkRename(from, source.node, target.node)
    this.#volume.rename(source, target)
  }

  setModifiedAsync(path: string, modifiedMs: number): Promise<void> {
    return this.#gate.later('stat', 'set the time of', path, () => {
      const node = this.#volume.node(path)
      if (node === null) throw new DiskError('NOT_FOUND', 'set the time of', path)
      node.modifiedMs = modifiedMs
    })
  }

  removeFile(path: string): void {
    this.#gate.now('remove', 'remove', path, () => {
      const place = this.#findIfThere(path)
      if (place?.node?.kind === 'directory') {
        throw new DiskError('OTHER', 'remove', path, new Error('it is a directory'))
      }
      this.#remove(path)
    })
  }

  removeTree(path: string): void {
    this.#gate.now('remove', 'remove', path, () => this.#remove(path))
  }

  async removeAsync(path: string): Promise<void> {
    await this.#gate.later('remove', 'remove', path, () => this.#remove(path))
  }

  #remove(path: string): void {
    const place = this.#findIfThere(path)
    if (place === null || place.node === null) return
    this.#volume.heldFiles?.checkRemove(path, place.node)
    this.#volume.remove(place)
  }

  async syncDirectory(path: string): Promise<void> {
    const node = this.#volume.node(path)
    if (node?.kind !== 'directory') throw new DiskError('NOT_FOUND', 'sync directory', path)
    const complete = this.#volume.beginDirectorySync(node)
    await this.#gate.later('syncDirectory', 'sync directory', path, complete, {
      isCommit: true,
    })
  }

  lock(path: string): ReturnType<Disk['lock']> {
    return this.#gate.now('lock', 'lock', path, () =>
      lockFile(this.#gate, path, this.#openNode(path, 'create')),
    )
  }

  space(path: string): DiskSpace {
    return this.#gate.now('space', 'measure', path, () => this.#space())
  }

  spaceAsync(path: string): Promise<DiskSpace> {
    return this.#gate.later('space', 'measure', path, () => this.#space())
  }

  #space(): DiskSpace {
    const { capacityBytes, usedBytes } = this.#volume
    return { freeBytes: Math.max(0, capacityBytes - usedBytes), totalBytes: capacityBytes }
  }

  #open(path: string, mode: OpenMode): DiskFile {
    if (this.#gate.openFiles >= this.#volume.openFilesMax) {
      throw new DiskError('TOO_MANY_FILES', 'open', path)
    }
    return new SimDiskFile(this.#gate, path, this.#openNode(path, mode), mode === 'read')
  }

  #openNode(path: string, mode: OpenMode): FileNode {
    const place = this.#volume.find(path, 'open')
    if (place.node?.kind === 'directory') {
      throw new DiskError('OTHER', 'open', path, new Error('it is a directory'))
    }
    if (place.node === null) {
      if (mode === 'read' || mode === 'write') throw new DiskError('NOT_FOUND', 'open', path)
      return this.#volume.createFile(place)
    }
    if (mode === 'exclusive') throw new DiskError('EXISTS', 'open', path)
    return place.node
  }

  #file(path: string, action: string): FileNode {
    const { node } = this.#volume.find(path, action)
    if (node === null) throw new DiskError('NOT_FOUND', action, path)
    if (node.kind === 'file') return node
    throw new DiskError('OTHER', action, path, new Error('it is a directory'))
  }

  #findIfThere(path: string): PathLookup | null {
    try {
      return this.#volume.find(path, 'remove')
    } catch (error) {
      if (error instanceof DiskError && error.code === 'NOT_FOUND') return null
      throw error
    }
  }
}

/** `Disk.list` promises no order, so shuffle to catch callers that rely on one. */
function shuffled<T>(items: T[], random: () => number): T[] {
  for (let i = items.length - 1; i > 0; i--) {
    const j = Math.floor(random() * (i + 1))
    const item = items[i] as T
    items[i] = items[j] as T
    items[j] = item
  }
  return items
}
