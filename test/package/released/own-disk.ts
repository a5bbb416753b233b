/** A program with a disk of its own, in each of the usual styles. */
import { machineIo } from '#libraries/embedded-log'
import type { Disk, DiskFile } from '#libraries/embedded-log'

type Note = (call: string) => void

class OwnFile implements DiskFile {
  readonly path: string
  readonly #file: DiskFile
  readonly #note: Note

  constructor(file: DiskFile, note: Note) {
    this.path = file.path
    this.#file = file
    this.#note = note
  }

  size = () => this.#file.size()
  write: DiskFile['write'] = (buffers, position) => this.#file.write(buffers, position)
  read: DiskFile['read'] = (target, position) => this.#file.read(target, position)
  sync = () => this.#file.sync()
  syncNow = () => this.#file.syncNow()
  truncate = (sizeBytes: number) => this.#file.truncate(sizeBytes)
  truncateAsync = (sizeBytes: number) => this.#file.truncateAsync(sizeBytes)
  writeAsync: DiskFile['writeAsync'] = (buffers, position) =>
    this.#file.writeAsync(buffers, position)
  close = () => this.#file.close()

  readAsync(target: Uint8Array, position: number): Promise<number> {
    this.#note('read')
    return this.#file.readAsync(target, position)
  }
}

function patched(file: DiskFile, note: Note): DiskFile {
  const read = file.readAsync.bind(file)
  file.readAsync = (target, position) => read(target, position).finally(() => note('read'))
  return file
}

function proxied(file: DiskFile, note: Note): DiskFile {
  return new Proxy(file, {
    get(_, name) {
      const member: unknown = Reflect.get(file, name)
      if (typeof member !== 'function') return member
      if (name !== 'readAsync') return member.bind(file) as unknown
      return (...all: Parameters<DiskFile['readAsync']>) =>
        file.readAsync(...all).finally(() => note('read'))
    },
  })
}

const { disk } = machineIo

function overrides(
  wrap: typeof patched,
  note: Note,
): Pick<Disk, 'open' | 'openAsync' | 'renameAsync'> {
  return {
    open: (path, mode) => wrap(disk.open(path, mode), note),
    openAsync: (path, mode) => disk.openAsync(path, mode).then((file) => wrap(file, note)),
    renameAsync: (from, to) => disk.renameAsync(from, to).then(() => note('rename')),
  }
}

export const DISKS: Record<string, (note: Note) => Disk> = {
  'spreads ours, and patches files': (note) => ({ ...disk, ...overrides(patched, note) }),
  'inherits from ours, and proxies files': (note) =>
    Object.assign(Object.create(disk) as Disk, overrides(proxied, note)),
  'implements every method': (note) => ({
    ...overrides((file) => new OwnFile(file, note), note),
    readFile: (path) => disk.readFile(path),
    writeFile: (path, data) => disk.writeFile(path, data),
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    list: (path) => disk.list(path),
    makeDirectory: (path) => disk.makeDirectory(path),
    makeDirectoryAsync: disk.makeDirectoryAsync.bind(disk),
    rename: (from, to) => disk.rename(from, to),
    removeFile: (path) => disk.removeFile(path),
    removeTree: (path) => disk.removeTree(path),
    removeAsync: (path) => disk.removeAsync(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    lock: (path) => disk.lock(path),
    space: (path) => disk.space(path),
    spaceAsync: (path) => disk.spaceAsync(path),
  }),
}
