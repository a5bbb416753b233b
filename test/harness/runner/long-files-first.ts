import { BaseSequencer } from 'vitest/node'
import type { TestSpecification } from 'vitest/node'

/** From the longest kind of test file to shorter ones. The last pattern matches all the rest. */
const KINDS = [
  /\/(sim\/seeds|test\/samples\/samples)\.test/,
  /\.e2e\.ts$/,
  // Most tests of these subjects start processes.
  /\/test\/(cli|cluster|configuration|fuzz|node|storage)\//,
  /\/sim\//,
  /./,
]

/**
 * Starts the long test files first, so that all workers are busy until the end. In a fresh clone
 * vitest guesses a file's duration from its size, but our longest files are the smallest.
 * The suites take turns, so that those that wait run beside those that compute.
 */
export class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const projects = Map.groupBy(await super.sort(files), (file) => file.project.name)
    return [...projects.values()]
      .flatMap((own) => own.map((file, index) => ({ file, turn: index / own.length })))
      .toSorted((a, b) => rankOf(a.file) - rankOf(b.file) || a.turn - b.turn)
      .map(({ file }) => file)
  }
}

function rankOf({ moduleId }: TestSpecification): number {
  return KINDS.findIndex((kind) => kind.test(moduleId))
}
