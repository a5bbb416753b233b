/** A progress bar on stderr, shown only on a terminal. */
import type { SingleBar } from 'cli-progress'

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
}
