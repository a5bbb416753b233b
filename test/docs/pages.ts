/** The pages whose blocks are run. */
import { globSync, readFileSync } from 'node:fs'
import { join, matchesGlob } from 'node:path'

import { projectRoot } from '../harness/processes.ts'
import { stepsOf, type Step } from './steps.ts'

/** Its recipes need other people's tools. `test/package/recipes` runs them. */
export const RECIPES = 'docs/guides/recipes.md'
/** Its recipes need Docker. `test/deploy/guest/testcontainers` runs them. */
export const TESTCONTAINERS = 'docs/guides/testcontainers.md'

const PATTERNS = {
  start: ['README.md', 'docs/start/*.md'],
  guides: ['docs/guides/*.md'],
  others: [
    'docs/concepts/how-it-works.md',
    'docs/operations/backup.md',
    'docs/reference/log-details.md',
  ],
}

/** Each part has a test file of its name. */
export const PARTS = {
  start: find(PATTERNS.start),
  guides: find(PATTERNS.guides),
  others: find(PATTERNS.others),
}

export function isRecipe(page: string): boolean {
  return page === RECIPES || page === TESTCONTAINERS
}

/** The page need not exist today. */
export function isFollowed(page: string): boolean {
  return (
    !isRecipe(page) &&
    Object.values(PATTERNS)
      .flat()
      .some((pattern) => matchesGlob(page, pattern))
  )
}

export function stepsOfPage(page: string): Step[] {
  return stepsOf(readFileSync(join(projectRoot, page), 'utf8'))
}

/** A few words by which a person finds the step. */
export function summaryOf(step: Step): string {
  if (step.kind === 'save') return `save ${step.file}`
  return step.kind === 'program' ? 'JavaScript' : step.code.split(/\s+#|\n/, 1).join('')
}

function find(patterns: string[]): string[] {
  return globSync(patterns, { cwd: projectRoot })
    .filter((page) => !isRecipe(page))
    .toSorted()
}
