/**
 * Computes where the next frame goes. Does no I/O.
 *
 * A frame's number is the byte position that it would have if the ring never wrapped around. Each
 * frame names the oldest frame that is still needed, and so frees the space before that one.
 */
import { assert } from '../../base/index.ts'
import type { FramePositions } from './format.ts'

/**
 * One eighth of the ring is reserved for frames that free space, because a full ring could
 * otherwise never be emptied.
 */
const RESERVED_SHARE = 8

/** Decides where in the journal's ring the next frame goes. */
export class JournalRing {
  /** May be raised to a multiple of itself: see resize.ts. */
  ringBytes: number
  #head = 0
  #previousPosition = -1
  #replayStart = 0

  constructor(ringBytes: number) {
    this.ringBytes = ringBytes
  }

  /** A lower bound for the number of the next frame. */
  get head(): number {
    return this.#head
  }

  get usedBytes(): number {
    return this.#head - this.#replayStart
  }

  /**
   * The oldest frame that a replay would need now. It advances when a frame with the new value is
   * durable, and never past that frame.
   */
  get replayStart(): number {
    return this.#replayStart
  }

  /**
   * Finds room for a frame of `bytes` (whole pages), or returns null. Only {@link markDurable} takes
   * the room.
   *
   * @param oldestNeeded the oldest needed frame, to be recorded in the new one
   * @param mayUseReserved the frame may use the reserved part of the ring
   */
  allocate(
    bytes: number,
    oldestNeeded: number | null,
    mayUseReserved: boolean,
  ): FramePositions | null {
    const bytesToRingEnd = this.ringBytes - (this.#head % this.ringBytes)
    const logicalPosition = bytes > bytesToRingEnd ? this.#head + bytesToRingEnd : this.#head
    const usable = mayUseReserved
      ? this.ringBytes
      : this.ringBytes - Math.floor(this.ringBytes / RESERVED_SHARE)
    if (logicalPosition + bytes - this.#replayStart > usable) return null
    return {
      logicalPosition,
      previousPosition: this.#previousPosition,
      oldestNeeded: oldestNeeded ?? logicalPosition,
    }
  }

  /** Asserts that a replay will find such a frame, and still all the needed ones. */
  assertFits({ logicalPosition, oldestNeeded }: FramePositions, bytes: number): void {
    const { ringBytes, head, replayStart } = this
    assert(logicalPosition >= head, 'a journal frame follows the previous one')
    assert(
      (logicalPosition % ringBytes) + bytes <= ringBytes,
      'a journal frame ends within the ring',
    )
    assert(
      logicalPosition + bytes - replayStart <= ringBytes,
      'a journal frame overwrites no needed one',
    )
    assert(oldestNeeded >= replayStart, 'a journal frame that was freed is not needed again')
    assert(oldestNeeded <= logicalPosition, 'a journal frame does not free itself')
  }

  /** The frame is on the device. Only then may the next one be placed. */
  markDurable({ logicalPosition, oldestNeeded }: FramePositions, bytes: number): void {
    this.#head = logicalPosition + bytes
    this.#previousPosition = logicalPosition
    this.#replayStart = Math.max(this.#replayStart, oldestNeeded)
  }
}
