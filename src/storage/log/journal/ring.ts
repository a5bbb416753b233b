/**
 * Space allocation in the ring buffer of the commit journal, a log dir's shared write-ahead file.
 * Does no I/O.
 *
 * A frame is one durable write. Its logical position is the byte position that it would have if the
 * ring never wrapped around. Each frame records the oldest frame that a crash replay still needs,
 * and so frees the space before that frame.
 */
import { assert } from '#foundation/base'
import type { FramePositions } from './format.ts'

/**
 * One eighth of the ring is reserved for frames without data, which only invalidate entries and
 * free space. Space is freed only by writing a frame, so without the reserved part a full ring
 * could never be emptied.
 */
const RESERVED_FRACTION_DIVISOR = 8

/** Decides where in the journal's ring the next frame goes. */
export class JournalRing {
  /** A resize multiplies this by a whole number: see resize.ts. */
  ringBytes: number
  #head = 0
  /** Where the newest frame begins and ends, which may still be in flight. */
  #lastPosition = -1
  #lastEnd = 0
  #replayStart = 0
  /** The newest frame began while the one before was in flight. */
  endsWithOverlap = false

  constructor(ringBytes: number) {
    this.ringBytes = ringBytes
  }

  /** The logical position after the last durable frame. */
  get head(): number {
    return this.#head
  }

  get usedBytes(): number {
    return this.#head - this.#replayStart
  }

  /**
   * The logical position from which a replay would read now. It advances only when a frame that
   * records the new value is durable, and never past that frame.
   */
  get replayStart(): number {
    return this.#replayStart
  }

  /**
   * Chooses the position for a frame of `bytes` (whole pages), or returns null if the ring is full.
   * The space counts as used only after {@link markInFlight}.
   *
   * @param replayStartPosition the logical position of the oldest needed frame, to record in the new frame
   * @param mayUseReserved the frame may use the reserved part of the ring
   */
  allocate(
    bytes: number,
    replayStartPosition: number | null,
    mayUseReserved: boolean,
  ): FramePositions | null {
    const lastEnd = this.#lastEnd
    const bytesToRingEnd = this.ringBytes - (lastEnd % this.ringBytes)
    const logicalPosition = bytes > bytesToRingEnd ? lastEnd + bytesToRingEnd : lastEnd
    const usableBytes = mayUseReserved
      ? this.ringBytes
      : this.ringBytes - Math.floor(this.ringBytes / RESERVED_FRACTION_DIVISOR)
    if (logicalPosition + bytes - this.#replayStart > usableBytes) return null
    return {
      logicalPosition,
      previousPosition: this.#lastPosition,
      overlapsPrevious: lastEnd > this.#head,
      replayStartPosition: replayStartPosition ?? logicalPosition,
    }
  }

  /**
   * Asserts that a replay will find a frame at these positions, and that it overwrites no needed
   * frame.
   */
  assertValidPlacement(
    { logicalPosition, replayStartPosition }: FramePositions,
    bytes: number,
  ): void {
    const { ringBytes, replayStart } = this
    assert(logicalPosition >= this.#lastEnd, 'a journal frame follows the previous one')
    assert(
      (logicalPosition % ringBytes) + bytes <= ringBytes,
      'a journal frame ends within the ring',
    )
    assert(
      logicalPosition + bytes - replayStart <= ringBytes,
      'a journal frame overwrites no frame that a replay needs',
    )
    assert(replayStartPosition >= replayStart, 'the replay start of the journal never moves back')
    assert(
      replayStartPosition <= logicalPosition,
      'the replay start is not past the frame that records it',
    )
  }

  /** Records that the frame's write begins. Only then may the next frame be allocated. */
  markInFlight({ logicalPosition, overlapsPrevious }: FramePositions, bytes: number): void {
    this.endsWithOverlap = overlapsPrevious
    this.#lastPosition = logicalPosition
    this.#lastEnd = logicalPosition + bytes
  }

  /** Records that the frame and all earlier ones are durable. */
  markDurable({ logicalPosition, replayStartPosition }: FramePositions, bytes: number): void {
    this.#head = logicalPosition + bytes
    this.#replayStart = Math.max(this.#replayStart, replayStartPosition)
  }
}
