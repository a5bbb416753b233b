/**
 * The base classes of a wrapper around a disk, which overrides the calls that concern it. They look
 * up each method when it is used, because a program may replace one on its own disk at any time.
 */
import { listAsync, statAsync } from './async-disk.ts'
import type {
  DirectFile,
  DirectoryEntry,
  Disk,
  DiskFile,
  DiskSpace,
  FileStat,
  OpenMode,
} from './disk.ts'

export class ForwardingDisk implements Required<Disk> {
  readonly #disk: Disk

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** The path that the wrapped disk gets. */
  protected resolve(path: string): string {
    return path
  }

  open(path: string, mode: OpenMode): DiskFile {
    return this.#disk.open(this.resolve(path), mode)
  }

  openAsync(path: string, mode: OpenMode): Promise<DiskFile> {
    return this.#disk.openAsync(this.resolve(path), mode)
  }

  readFile(path: string): Buffer {
    return this.#disk.readFile(this.resolve(path))
  }

  writeFile(path: string, data: Uint8Array): void {
    this.#disk.writeFile(this.resolve(path), data)
  }

  exists(path: string): boolean {
    return this.#disk.exists(this.resolve(path))
  }

  stat(path: string): FileStat | null {
    return this.#disk.stat(this.resolve(path))
  }

  statAsync(path: string): Promise<FileStat | null> {
    return statAsync(this.#disk, this.resolve(path))
  }

  list(path: string): DirectoryEntry[] {
    return this.#disk.list(this.resolve(path))
  }

  listAsync(path: string): Promise<DirectoryEntry[]> {
    return listAsync(this.#disk, this.resolve(path))
  }

  makeDirectory(path: string): void {
    this.#disk.makeDirectory(this.resolve(path))
  }

  makeDirectoryAsync(path: string): Promise<void> {
    return this.#disk.makeDirectoryAsync(this.resolve(path))
  }

  rename(from: string, to: string): void {
    this.#disk.rename(this.resolve(from), this.resolve(to))
  }

  renameAsync(from: string, to: string, kind?: 'file'): Promise<void> {
    return this.#disk.renameAsync(this.resolve(from), this.resolve(to), kind)
  }

  async setModifiedAsync(path: string, modifiedMs: number): Promise<void> {
    await this.#disk.setModifiedAsync?.(this.resolve(path), modifiedMs)
  }

  removeFile(path: string): void {
    this.#disk.removeFile(this.resolve(path))
  }

  removeTree(path: string): void {
    this.#disk.removeTree(this.resolve(path))
  }

  removeAsync(path: string): Promise<void> {
    return this.#disk.removeAsync(this.resolve(path))
  }

  syncDirectory(path: string): Promise<void> {
    return this.#disk.syncDirectory(this.resolve(path))
  }

  lock(path: string): ReturnType<Disk['lock']> {
    return this.#disk.lock(this.resolve(path))
  }

  space(path: string): DiskSpace {
    return this.#disk.space(this.resolve(path))
  }

  spaceAsync(path: string): Promise<DiskSpace> {
    return this.#disk.spaceAsync(this.resolve(path))
  }

  get filesMax(): number {
    return this.#disk.filesMax ?? Infinity
  }

  get flushWarning(): string | null {
    return this.#disk.flushWarning ?? null
  }

  get holdsFiles(): boolean {
    return this.#disk.holdsFiles ?? false
  }
}

export class ForwardingFile implements Required<DiskFile> {
  readonly #file: DiskFile

  constructor(file: DiskFile) {
    this.#file = file
  }

  get path(): string {
    return this.#file.path
  }

  size(): number {
    return this.#file.size()
  }

  write(buffers: readonly Uint8Array[], position: number): number {
    return this.#file.write(buffers, position)
  }

  writeAsync(buffers: readonly Uint8Array[], position: number): Promise<number> {
    return this.#file.writeAsync(buffers, position)
  }

  read(target: Uint8Array, position: number): number {
    return this.#file.read(target, position)
  }

  readAsync(target: Uint8Array, position: number): Promise<number> {
    return this.#file.readAsync(target, position)
  }

  sync(): Promise<void> {
    return this.#file.sync()
  }

  syncNow(): void {
    this.#file.syncNow()
  }

  truncate(sizeBytes: number): void {
    this.#file.truncate(sizeBytes)
  }

  truncateAsync(sizeBytes: number): Promise<void> {
    return this.#file.truncateAsync(sizeBytes)
  }

  close(): void {
    this.#file.close()
  }

  async closeAsync(): Promise<void> {
    return this.#file.closeAsync ? this.#file.closeAsync() : this.#file.close()
  }

  async openDirect(): Promise<DirectFile | null> {
    return this.#file.openDirect?.() ?? null
  }
}
