/** A disk in memory, for the readers of files. */
import { DiskError } from '#foundation/io'
import type { Disk, DiskFile, OpenMode } from '#foundation/io'

export class MemoryDisk implements Disk {
  readonly files: Map<string, Buffer>

  constructor(files: Readonly<Record<string, Buffer>> = {}) {
    this.files = new Map(Object.entries(files))
  }

  open(path: string, mode: OpenMode): DiskFile {
    if (mode === 'create' && !this.files.has(path)) this.files.set(path, Buffer.alloc(0))
    this.readFile(path)
    return new MemoryFile(this, path)
  }

  async openAsync(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.open(path, mode)
  }

  readFile(path: string): Buffer {
    const bytes = this.files.get(path)
    if (bytes === undefined) throw new DiskError('NOT_FOUND', 'open', path)
    return bytes
  }

  writeFile(path: string, data: Uint8Array): void {
    this.files.set(path, Buffer.from(data))
  }

  exists(path: string): boolean {
    return this.files.has(path) || this.list(path).length > 0
  }

  stat(path: string): ReturnType<Disk['stat']> {
    const bytes = this.files.get(path)
    if (bytes !== undefined) return { kind: 'file', sizeBytes: bytes.length, modifiedMs: 0 }
    return this.exists(path) ? { kind: 'directory', sizeBytes: 0, modifiedMs: 0 } : null
  }

  list(path: string): ReturnType<Disk['list']> {
    const prefix = `${path}/`
    const names = [...this.files.keys()].filter((name) => name.startsWith(prefix))
    return names.map((name) => ({ name: name.slice(prefix.length), kind: 'file' }))
  }

  makeDirectory(): void {}

  async makeDirectoryAsync(): Promise<void> {}

  rename(from: string, to: string): void {
    this.files.set(to, this.readFile(from))
    this.files.delete(from)
  }

  async renameAsync(from: string, to: string): Promise<void> {
    this.rename(from, to)
  }

  removeFile(path: string): void {
    this.files.delete(path)
  }

  removeTree(path: string): void {
    for (const { name } of this.list(path)) this.files.delete(`${path}/${name}`)
  }

  async removeAsync(path: string): Promise<void> {
    this.files.delete(path)
    this.removeTree(path)
  }

  async syncDirectory(): Promise<void> {}

  lock(): () => void {
    return () => undefined
  }

  space(): ReturnType<Disk['space']> {
    return { freeBytes: 2 ** 40, totalBytes: 2 ** 40 }
  }

  async spaceAsync(): ReturnType<Disk['spaceAsync']> {
    return this.space()
  }
}

class MemoryFile implements DiskFile {
  readonly path: string
  readonly #disk: MemoryDisk

  constructor(disk: MemoryDisk, path: string) {
    this.#disk = disk
    this.path = path
  }

  size(): number {
    return this.#disk.readFile(this.path).length
  }

  write(buffers: readonly Uint8Array[], position: number): number {
    const bytes = Buffer.concat(buffers)
    if (position + bytes.length > this.size()) this.truncate(position + bytes.length)
    return bytes.copy(this.#disk.readFile(this.path), position)
  }

  async writeAsync(buffers: readonly Uint8Array[], position: number): Promise<number> {
    return this.write(buffers, position)
  }

  read(target: Uint8Array, position: number): number {
    const found = this.#disk.readFile(this.path).subarray(position, position + target.length)
    target.set(found)
    return found.length
  }

  async readAsync(target: Uint8Array, position: number): Promise<number> {
    return this.read(target, position)
  }

  async sync(): Promise<void> {}

  syncNow(): void {}

  async truncateAsync(sizeBytes: number): Promise<void> {
    this.truncate(sizeBytes)
  }

  truncate(sizeBytes: number): void {
    const resized = Buffer.alloc(sizeBytes)
    this.#disk.readFile(this.path).copy(resized)
    this.#disk.writeFile(this.path, resized)
  }

  close(): void {}
}
