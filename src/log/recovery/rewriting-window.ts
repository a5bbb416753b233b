import { FileWindow } from '../disk/file-window.ts'
import type { LogFile } from '../disk/log-file.ts'
import type { Steps } from '../disk/steps.ts'

/**
 * A window that writes the bytes back to the file when a scan has moved past them. Recovery must
 * write the batches that it keeps again: if a sync failed in the last process, the kernel has marked
 * the unwritten pages as clean, and no later sync would store them. The window makes one write for
 * each read, however small the batches are. The scan must skip nothing, because only bytes that it
 * has read are written back.
 */
export class RewritingWindow extends FileWindow {
  rewrittenBytes = 0
  readonly #file: LogFile

  constructor(file: LogFile, end: number, chunkBytes: number) {
    super(file, end, chunkBytes, false)
    this.#file = file
  }

  override load(position: number, wantedBytes: number): Steps<void> {
    this.rewriteUpTo(position)
    return super.load(position, wantedBytes)
  }

  /** Writes the window's bytes before `position`. Call it with the position where the scan ended. */
  rewriteUpTo(position: number): void {
    const passed = this.bytes.subarray(0, position - this.start)
    if (passed.length > 0) this.#file.rewrite(passed, this.start)
    this.rewrittenBytes += passed.length
  }
}
