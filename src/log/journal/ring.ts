/**
 * Computes where the next frame goes. Does no I/O.
 *
 * A frame's number is the byte position that it would have if the ring never wrapped around. Each
 * frame names the oldest frame that is still needed, and so frees the space before that one.
 */
import { assert } from '../../base/index.ts'
import type { FramePlace } from './format.ts'

/**
 * One eighth of the ring is reserved for frames that free space, because a full ring could
 * otherwise never be emptied.
 */
const RESERVED_SHARE = 8

/** Decides where in the journal's ring the next frame goes. */
export class JournalRing {
  /** May be raised to a multiple of itself: see growth.ts. */
  ringBytes: number
  #head = 0
  #previous = -1
  #oldestDurable = 0

  constructor(ringBytes: number) {
    this.ringBytes = ringBytes
  }

  /** A lower bound for the number of the next frame. */
  get head(): number {
    return this.#head
  }

  get usedBytes(): number {
    return this.#head - this.#oldestDurable
  }

  /**
   * The oldest frame that a replay would need now. It advances when a frame with the new value is
   * durable, and never past that frame.
   */
  get oldestDurable(): number {
    return this.#oldestDurable
  }

  /**
   * Finds room for a frame of `bytes` (whole pages), or returns null. Only {@link committed} takes
   * the room.
   *
   * @param oldest the oldest needed frame, to be recorded in the new one
   * @param reserved the frame may use the reserved part of the ring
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

  /** Asserts that a replay will find such a frame, and still all the needed ones. */
  assertFits({ number, oldest }: FramePlace, bytes: number): void {
    const { ringBytes, head, oldestDurable } = this
    assert(number >= head, 'a journal frame follows the previous one')
    assert((number % ringBytes) + bytes <= ringBytes, 'a journal frame ends within the ring')
    assert(number + bytes - oldestDurable <= ringBytes, 'a journal frame overwrites no needed one')
    assert(oldest >= oldestDurable, 'a journal frame that was freed is not needed again')
    assert(oldest <= number, 'a journal frame does not free itself')
  }

  /** The frame is on the device. Only then may the next one be placed. */
  committed({ number, oldest }: FramePlace, bytes: number): void {
    this.#head = number + bytes
    this.#previous = number
    this.#oldestDurable = Math.max(this.#oldestDurable, oldest)
  }
}
