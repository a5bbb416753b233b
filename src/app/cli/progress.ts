/** A progress bar on stderr, shown only on a terminal. */
import { fstatSync } from 'node:fs'
import type { SingleBar } from 'cli-progress'
import { printErr } from './output.ts'

const REFRESH_PER_SECOND = 5

export class Progress {
  readonly #bar: SingleBar | null

  private constructor(bar: SingleBar | null) {
    this.#bar = bar
  }

  /**
   * @param total null if unknown
   * @param isWanted false if other output goes to the terminal
   */
  static async start(unit: string, total: number | null, isWanted: boolean): Promise<Progress> {
    if (!isWanted || !process.stderr.isTTY) return new Progress(null)
    const { SingleBar } = await import('cli-progress')
    const format =
      total === null
        ? `{value} ${unit}`
        : `{bar} {percentage}%  {value}/{total} ${unit}  {eta_formatted}  {detail}`
    const bar = new SingleBar({
      format,
      fps: REFRESH_PER_SECOND,
      stream: process.stderr,
      hideCursor: true,
      clearOnComplete: true,
    })
    bar.start(total ?? Number.MAX_SAFE_INTEGER, 0, { detail: '' })
    return new Progress(bar)
  }

  get isShown(): boolean {
    return this.#bar !== null
  }

  /** Shows words of our own beside the bar. They are not escaped. */
  detail(text: string): void {
    this.#bar?.update({ detail: text })
  }

  add(count: number): void {
    this.#bar?.increment(count)
  }

  stop(): void {
    this.#bar?.stop()
  }

  [Symbol.dispose](): void {
    this.stop()
  }
}

/**
 * A short line on stderr of a terminal. Unlike the bar, it can share the terminal with other output,
 * because it leaves the cursor at the beginning of its line.
 */
export class StatusLine {
  /** What goes into a pipe may reach the terminal too. */
  readonly #sharesTerminal = process.stderr.isTTY && !fstatSync(process.stdout.fd).isFile()
  #shownMs = 0

  show(text: () => string): void {
    if (!process.stderr.isTTY || Date.now() - this.#shownMs < 1_000 / REFRESH_PER_SECOND) return
    this.#shownMs = Date.now()
    printErr(text().slice(0, (process.stderr.columns || 80) - 1), overwriting)
  }

  /** Call it before a write to stdout. */
  makeRoom(): void {
    if (this.#sharesTerminal) this.clear()
  }

  clear(): void {
    if (process.stderr.isTTY) printErr('', overwriting)
  }
}

/** Erases the rest of the line, and returns to its beginning. */
function overwriting(line: string): string {
  return `${line}\u001b[K\r`
}
