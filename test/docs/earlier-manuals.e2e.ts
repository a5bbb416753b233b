/**
 * The examples in the manuals of earlier releases compile and run on today's package.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'

import manifest from '../../package.json' with { type: 'json' }
import { isLong } from '../harness/depth.ts'
import { projectRoot } from '../harness/processes.ts'
import { follow } from './follow.ts'
import { isFollowed } from './pages.ts'
import { stepsOf } from './steps.ts'
import { typeErrorsOfExamples } from './type-check.ts'

const RELEASES = [
  { version: '0.4.0', commit: '31dded0b' },
  { version: '0.5.0', commit: 'fce4ee0b' },
  { version: '0.6.0', commit: '2b389f6c' },
]

const git = (...args: string[]): string =>
  execFileSync('git', args, { cwd: projectRoot, encoding: 'utf8' })

/** The text of each page, with today's version in place of its own. */
function manualOf({ version, commit }: (typeof RELEASES)[number]): Map<string, string> {
  const files = git('ls-tree', '-r', '--name-only', commit, 'README.md', 'docs').split('\n')
  const read = (page: string) =>
    git('show', `${commit}:${page}`).replaceAll(version, manifest.version)
  return new Map(files.filter((it) => it.endsWith('.md')).map((page) => [page, read(page)]))
}

describe.for(RELEASES)('the manual of $version', (release) => {
  // A shallow clone lacks these commits, and needs them only at this depth.
  const manual = isLong ? manualOf(release) : new Map<string, string>()

  test('passes as strict TypeScript', async () => {
    expect(await typeErrorsOfExamples(manual)).toBe('')
  })

  for (const [page, text] of manual) {
    const steps = isFollowed(page) ? stepsOf(text).filter((step) => step.kind !== 'skip') : []
    if (steps.length > 0) test(page, () => follow(page, steps))
  }
})
