/**
 * The frames of the commit journal whose write has begun, and which are not confirmed yet. Does no
 * I/O.
 *
 * A device with a long latency serves two writes in the time of one. So a second frame may begin
 * while the first is in flight, and a commit need not wait for another log's flush before its own.
 *
 * Either write may end first, and a power cut may tear either frame. That is harmless because no
 * log is in both (../flush/commit-queue.ts), so a replay of one frame never needs the other.
 */
import { assert } from '#foundation/base'

/**
 * Frames overlap only if the last one took at least this long. Behind a quicker one, the short wait
 * costs less than the CPU time of more and smaller frames.
 */
const SLOW_FRAME_MS = 0.5

interface FrameInFlight {
  readonly mayBeFollowed: boolean
  /** Set when the write has ended. */
  finish: (() => void) | null
}

export class FramesInFlight {
  /** Oldest first. */
  readonly #frames: FrameInFlight[] = []
  #lastWriteMs = 0

  /** True if one frame is in flight, and a second one is worth its cost. */
  get wantsSecond(): boolean {
    if (this.#frames.length !== 1 || this.#lastWriteMs < SLOW_FRAME_MS) return false
    return this.#frames[0]?.mayBeFollowed === true
  }

  /** Pass the result to {@link end}. */
  begin(mayBeFollowed: boolean): FrameInFlight {
    // A replay relies on it to tell a torn frame from a damaged one: see `planReplay`.
    assert(this.#frames.length < 2, 'at most two journal frames are in flight')
    const frame = { mayBeFollowed, finish: null }
    this.#frames.push(frame)
    return frame
  }

  /** The write has ended after `writeMs`. Calls `finish` once the earlier frame has finished too. */
  end(frame: FrameInFlight, writeMs: number, finish: () => void): void {
    this.#lastWriteMs = writeMs
    frame.finish = finish
    while (this.#frames[0]?.finish) this.#frames.shift()?.finish?.()
  }
}
