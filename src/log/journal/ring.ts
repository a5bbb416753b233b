/** Where the next frame goes. Pure: numbers alone. */
import type { FramePlace } from './format.ts'

/** This part of the ring is kept for frames that make room: without them a full ring would stay full. */
const RESERVED_SHARE = 8

export class JournalRing {
  readonly ringBytes: number
  #head = 0
  #previous = -1
  /** The oldest frame that a crash now would ask for. It moves when a frame that says so is durable, and never beyond that frame. */
  #oldestDurable = 0

  constructor(ringBytes: number) {
    this.ringBytes = ringBytes
  }

  /** The number of the next frame, or less than that. */
  get head(): number {
    return this.#head
  }

  get usedBytes(): number {
    return this.#head - this.#oldestDurable
  }

  get oldestDurable(): number {
    return this.#oldestDurable
  }

  /**
   * A place for a frame of `bytes` in the ring (whole pages) that names `oldest`; null when there is none. `reserved`: it may have the last part of the ring.
   * Nothing is taken until {@link wrote}.
   */
  place(bytes: number, oldest: number | null, reserved: boolean): FramePlace | null {
    const left = this.ringBytes - (this.#head % this.ringBytes)
    const number = bytes > left ? this.#head + left : this.#head
    const usable = reserved
      ? this.ringBytes
      : this.ringBytes - Math.floor(this.ringBytes / RESERVED_SHARE)
    if (number + bytes - this.#oldestDurable > usable) return null
    return { number, previous: this.#previous, oldest: oldest ?? number }
  }

  /** The frame is in the page cache. */
  wrote({ number }: FramePlace, bytes: number): void {
    this.#head = number + bytes
    this.#previous = number
  }

  /** The frame is on the device, and so are those before it. */
  committed({ oldest }: FramePlace): void {
    this.#oldestDurable = Math.max(this.#oldestDurable, oldest)
  }
}
