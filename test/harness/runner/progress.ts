import { DefaultReporter } from 'vitest/node'
import type { TestModule, TestSpecification } from 'vitest/node'

const STEPS = 10

/**
 * Vitest's own report, without its lines for the files that pass. A terminal shows vitest's live
 * counts. Any other output gets a line for each tenth of the files.
 */
export class Progress extends DefaultReporter {
  #fileCount = 0
  #endedCount = 0

  override onTestRunStart(files: readonly TestSpecification[]): void {
    this.#fileCount = files.length
    this.#endedCount = 0
    super.onTestRunStart(files)
  }

  override onTestModuleEnd(file: TestModule): void {
    super.onTestModuleEnd(file)
    const stepAt = (count: number): number => Math.floor((count * STEPS) / this.#fileCount)
    const ended = ++this.#endedCount
    if (this.isTTY || this.#fileCount === 1 || stepAt(ended) === stepAt(ended - 1)) return
    const seconds = Math.round((performance.now() - this.start) / 1000)
    this.log(`${ended} of ${this.#fileCount} files after ${seconds} s`)
  }

  /** Who runs a single file wants to see its slow tests. */
  protected override printTestModule(file: TestModule): void {
    if (file.state() === 'failed' || this.#fileCount === 1) super.printTestModule(file)
  }
}
