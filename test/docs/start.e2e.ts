/** The README and `docs/start/`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'

import { runOk } from '../harness/processes.ts'
import { freshClone, testPages } from './follow.ts'
import { PARTS, stepsOfPage } from './pages.ts'

testPages(PARTS.start)

// docs/start/install.md offers this way to run the examples, where nothing is built or installed.
for (const { file, code } of stepsOfPage('README.md').filter((step) => step.kind === 'save')) {
  test(
    `README.md: npm run example ${file}`,
    { tags: file.includes('.test.') ? ['long'] : [] },
    async () => {
      const { folder } = await freshClone()
      writeFileSync(join(folder, file), code)
      await runOk('npm', ['run', 'example', file], { cwd: folder })
    },
  )
}
