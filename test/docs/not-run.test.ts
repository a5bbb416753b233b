/** Nobody can silence a block of the manual unnoticed. The pages give the reasons. */
import { expect, test } from 'vitest'

import { PARTS, stepsOfPage, summaryOf } from './pages.ts'

/** The page of each block, and how the block begins. */
const NOT_RUN = [
  'README.md: npm ci && npm test',
  'docs/start/install.md: npm ci && npm pack',
  "docs/start/install.md: npm install 'git+https:",
  'docs/start/install.md: mkdir -p /opt/highwater',
  'docs/start/install.md: rm -r /usr/local/bin/highwater',
  'docs/guides/migrate.md: bin/connect-mirror-maker.sh',
  'docs/guides/migrate.md: highwater consume orders',
  'docs/guides/migrate.md: highwater group describe billing',
  'docs/guides/schema-registry.md: import { SchemaRegistry',
  'docs/operations/backup.md: highwater backup restore --config',
  'docs/operations/backup.md: highwater backup restore --from s3://backups/prod --join',
]

test('only the listed blocks are marked as not run', () => {
  const pages = Object.values(PARTS).flat()
  const marked = pages.flatMap((page) =>
    stepsOfPage(page)
      .filter((step) => step.kind === 'skip')
      .map((step) => `${page}: ${summaryOf(step)}`),
  )
  expect(marked).toEqual(NOT_RUN.map((start) => expect.stringContaining(start)))
})
