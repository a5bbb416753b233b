import { assert } from '#foundation/base'
import { DIRECT_PAGE_BYTES, DiskError } from '#foundation/io'
import type { DirectFile, DiskFile } from '#foundation/io'
import type { Owned } from '../core/timeline.ts'
import type { DiskEffect } from './disk-faults.ts'
import { injected } from './disk-gate.ts'
import type { DiskGate } from './disk-gate.ts'
import type { FileNode } from './names.ts'

/** An open file. As in POSIX, it still works after its name is removed. */
export class SimDiskFile implements DiskFile, Owned {
  readonly path: string
  readonly #gate: DiskGate
  readonly #node: FileNode
  readonly #isReadOnly: boolean
  #isClosed = false

  constructor(gate: DiskGate, path: string, node: FileNode, isReadOnly: boolean) {
    this.path = path
    this.#gate = gate
    this.#node = node
    this.#isReadOnly = isReadOnly
    node.openCount += 1
    gate.openFiles += 1
    gate.process.own(this)
  }

  size(): number {
    this.#checkOpen('stat')
    return this.#gate.now('stat', 'stat', this.path, () => this.#node.image.sizeBytes)
  }

  write(buffers: readonly Uint8Array[], position: number): number {
    this.#checkOpen('write to', true)
    const bytes = Buffer.concat(buffers)
    const effect = this.#gate.enter('write', this.path)
    this.#gate.checkLoop('write', this.path)
    return this.#write(effect, bytes, position)
  }

  writeAsync(buffers: readonly Uint8Array[], position: number): Promise<number> {
    const closed = this.#closedError('write to', true)
    if (closed !== null) return Promise.reject(closed)
    const bytes = Buffer.concat(buffers)
    const underWay: Owned = { die: () => this.#writeSome(bytes, position) }
    this.#gate.process.own(underWay)
    const done = (): void => this.#gate.process.disown(underWay)
    return this.#gate.later(
      'write',
      'write to',
      this.path,
      () => {
        done()
        return this.#write(null, bytes, position)
      },
      {
        fail: () => {
          done()
          this.#writeSome(bytes, position)
        },
      },
    )
  }

  read(target: Uint8Array, position: number): number {
    this.#checkOpen('read')
    return this.#gate.now('read', 'read', this.path, () => this.#read(target, position))
  }

  readAsync(target: Uint8Array, position: number): Promise<number> {
    const closed = this.#closedError('read')
    if (closed !== null) return Promise.reject(closed)
    return this.#gate.later('read', 'read', this.path, () => this.#read(target, position))
  }

  sync(): Promise<void> {
    const closed = this.#closedError('sync')
    if (closed !== null) return Promise.reject(closed)
    const { image } = this.#node
    const { isResized } = image
    const mark = image.beginSync()
    return this.#syncLater(mark, isResized, () => image.completeSync(mark))
  }

  syncNow(): void {
    const { image } = this.#node
    this.#syncNow(() => image.completeSync(image.beginSync()))
  }

  /**
   * A direct write is a write, and then a sync of only its bytes. So the faults of both calls hit it,
   * and a power cut in between tears it.
   */
  async openDirect(): Promise<DirectFile | null> {
    this.#checkOpen('open', true)
    const { openFiles, volume } = this.#gate
    if (!volume.hasDirectWrites || openFiles >= volume.openFilesMax) return null
    const file = new SimDiskFile(this.#gate, this.path, this.#node, false)
    const { image } = this.#node
    const pages = (bytes: Uint8Array, position: number): Buffer[] => {
      assert(position % DIRECT_PAGE_BYTES === 0, 'a direct write begins at a page')
      const sizeBytes = Math.ceil(bytes.length / DIRECT_PAGE_BYTES) * DIRECT_PAGE_BYTES
      return [Buffer.concat([bytes], sizeBytes)]
    }
    let isWriting = false
    return {
      write: (bytes, position) => {
        file.write(pages(bytes, position), position)
        file.#syncNow(() => image.completeWrite(image.mark))
      },
      writeAsync: async (bytes, position) => {
        assert(!isWriting, 'a direct file has one write at a time')
        isWriting = true
        try {
          await file.writeAsync(pages(bytes, position), position)
          const { mark } = image
          await file.#syncLater(mark, false, () => image.completeWrite(mark))
        } finally {
          isWriting = false
        }
      },
      close: () => file.close(),
    }
  }

  #syncLater(mark: number, isCommit: boolean, complete: () => void): Promise<void> {
    const run = (): void => (this.#isSyncDropped ? undefined : complete())
    // Linux reports a failed write-back to each open descriptor, so a reader's fsync hides no loss
    // from the writer.
    const fail = (): void =>
      this.#isReadOnly ? undefined : this.#node.image.failSync(mark, this.#gate.volume.prng)
    return this.#gate.later('sync', 'sync', this.path, run, { fail, isCommit })
  }

  #syncNow(complete: () => void): void {
    this.#checkOpen('sync')
    const { image } = this.#node
    const effect = this.#gate.enter('sync', this.path)
    if (effect?.kind === 'fail') {
      image.failSync(image.beginSync(), this.#gate.volume.prng)
      throw injected(effect.code, 'sync', this.path)
    }
    if (!this.#isSyncDropped) complete()
    this.#gate.leave(effect)
  }

  get #isSyncDropped(): boolean {
    const lies = this.#gate.volume.liesAboutSyncs
    return typeof lies === 'boolean' ? lies : lies.test(this.path)
  }

  truncate(sizeBytes: number): void {
    this.#checkOpen('truncate', true)
    this.#gate.now('truncate', 'truncate', this.path, () => {
      this.#node.image.truncate(sizeBytes)
      this.#changed()
    })
  }

  truncateAsync(sizeBytes: number): Promise<void> {
    const closed = this.#closedError('truncate', true)
    if (closed !== null) return Promise.reject(closed)
    return this.#gate.later('truncate', 'truncate', this.path, () => {
      this.#node.image.truncate(sizeBytes)
      this.#changed()
    })
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#gate.openFiles -= 1
    this.#gate.process.disown(this)
    this.#node.openCount -= 1
    this.#gate.volume.account(this.#node)
  }

  die(isPowerCut: boolean): void {
    // After a power cut the volume resets its own counts.
    if (!isPowerCut) this.close()
    this.#isClosed = true
  }

  #read(target: Uint8Array, position: number): number {
    const sizeBytes = this.#node.image.read(target, position)
    this.#gate.process.loop.chargeBytes(sizeBytes)
    return sizeBytes
  }

  #write(effect: DiskEffect | null, bytes: Buffer, position: number): number {
    this.#gate.process.loop.chargeBytes(bytes.length)
    const { prng } = this.#gate.volume
    if (effect?.kind === 'fail') {
      const afterBytes = prng.chance(0.5) ? 0 : prng.int(0, bytes.length)
      this.#put(bytes.subarray(0, effect.afterBytes ?? afterBytes), position)
      throw injected(effect.code, 'write to', this.path)
    }
    if (effect !== null && 'when' in effect && effect.when === 'midway') {
      this.#writeSome(bytes, position)
      this.#gate.strike(effect.kind)
    }
    this.#put(bytes, position)
    this.#gate.leave(effect)
    return bytes.length
  }

  /** An interrupted write stores a random prefix of its bytes. */
  #writeSome(bytes: Buffer, position: number): void {
    const { prng } = this.#gate.volume
    const done = prng.pick([0, bytes.length, prng.int(0, bytes.length)])
    this.#node.image.write(bytes.subarray(0, done), position)
    this.#changed()
  }

  /** Writes the bytes that fit, and throws NO_SPACE if some do not. */
  #put(bytes: Buffer, position: number): void {
    const { volume } = this.#gate
    const end = position + bytes.length
    const fitting = volume.fitting(this.#node, end)
    const room = end <= this.#node.image.sizeBytes ? bytes.length : Math.max(0, fitting - position)
    const written = bytes.subarray(0, room)
    this.#node.image.write(written, position)
    this.#changed()
    if (written.length < bytes.length) {
      throw new DiskError('NO_SPACE', 'write to', this.path, new Error('the volume is full'))
    }
  }

  #changed(): void {
    this.#node.modifiedMs = this.#gate.process.machine.wallMs
    this.#gate.volume.account(this.#node)
  }

  #checkOpen(action: string, isWriting = false): void {
    const error = this.#closedError(action, isWriting)
    if (error !== null && !this.#gate.process.isDead) throw error
  }

  #closedError(action: string, isWriting = false): DiskError | null {
    if (this.#gate.process.isDead) return null
    const reason = this.#isClosed
      ? 'the file is closed'
      : isWriting && this.#isReadOnly
        ? 'it was opened to be read'
        : null
    return reason === null ? null : new DiskError('OTHER', action, this.path, new Error(reason))
  }
}
