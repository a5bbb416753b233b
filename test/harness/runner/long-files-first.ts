import { BaseSequencer } from 'vitest/node'
import type { TestSpecification } from 'vitest/node'

/** Of the core's files, from the longest kind to shorter ones. The last pattern matches all the rest. */
const KINDS = [
  /\/sim\/(seeds|museum\/)/,
  // Most tests of these subjects start processes.
  /\/test\/(cli|cluster|configuration|fuzz|node|package|storage)\//,
  /\/sim\//,
  /./,
]

/**
 * Keeps all workers busy until the end. The suites come first and take turns, so that those that
 * wait run beside those that compute. The core's many short files fill the end. In a fresh clone
 * vitest would guess a file's duration from its size, but our longest files are the smallest.
 */
export class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const projects = Map.groupBy(await super.sort(files), (file) => file.project.name)
    const core = projects.get('core') ?? []
    projects.delete('core')
    const suites = [...projects.values()]
      .flatMap((own) => own.map((file, index) => ({ file, share: index / own.length })))
      .toSorted((a, b) => a.share - b.share)
    return [...suites.map(({ file }) => file), ...core.toSorted((a, b) => rankOf(a) - rankOf(b))]
  }
}

function rankOf({ moduleId }: TestSpecification): number {
  return KINDS.findIndex((kind) => kind.test(moduleId))
}
