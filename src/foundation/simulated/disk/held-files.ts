/**
 * Simulates how Windows refuses to rename or remove open files (`foundation/io/held-files.ts`).
 * Nothing can be renamed over an open file, and no directory with an open file below it. A virus
 * scanner opens files at random moments. While it has one open, that file cannot be renamed or
 * removed either.
 */
import type { Prng } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Timeline } from '../core/timeline.ts'
import { walk } from './names.ts'
import type { Node } from './names.ts'

const SCAN_MS = [1, 5, 30, 300]

export class HeldFiles {
  readonly #world: Timeline
  readonly #prng: Prng
  readonly #scanChance: number
  /** Until when the scanner holds each file or directory. */
  readonly #scannedUntilMs = new WeakMap<Node, number>()
  /** The total time that processes have blocked, which counts only for the scanner. */
  #blockedMs = 0

  constructor(world: Timeline, prng: Prng, scanChance: number) {
    this.#world = world
    this.#prng = prng
    this.#scanChance = scanChance
  }

  /** Throws DENIED if `source` cannot take the place of `target` now. */
  checkRename(path: string, source: Node, target: Node | null): void {
    const inTheWay = source.kind === 'directory' ? [...walk(source)] : [target]
    const isOpen = inTheWay.some((node) => node?.kind === 'file' && node.openCount > 0)
    if (isOpen || this.#isScanned(source)) throw held('rename', path)
  }

  /** Throws DENIED if `node` cannot be removed now. */
  checkRemove(path: string, node: Node): void {
    if (this.#isScanned(node)) throw held('remove', path)
  }

  /** A synchronous call takes no simulated time, but a scanner goes on while its caller waits. */
  pass(delayMs: number): void {
    this.#blockedMs += delayMs
  }

  #isScanned(node: Node): boolean {
    const nowMs = this.#world.nowMs + this.#blockedMs
    if (nowMs < (this.#scannedUntilMs.get(node) ?? 0)) return true
    if (!this.#prng.chance(this.#scanChance)) return false
    this.#scannedUntilMs.set(node, nowMs + this.#prng.pick(SCAN_MS))
    return true
  }
}

function held(action: string, path: string): DiskError {
  return new DiskError('DENIED', action, path, new Error('somebody holds a file open'))
}
