/** `npm run test:backup`: backup and restore with real processes. README.md lists the parts. */
import { parseArgs } from 'node:util'

import { stopSharedS3 } from '../harness/s3.ts'
import { runSuite, type Suite } from '../harness/suite.ts'
import { status } from './status.ts'
import { pipeline } from './pipeline.ts'
import { restore } from './restore.ts'
import { store } from './store.ts'
import { topic } from './topic.ts'

type Part = (suite: Suite, options: { readonly isLong: boolean }) => Promise<void>

const PARTS: Record<string, Part> = {
  topic,
  status,
  restore,
  pipeline,
  // Last, because a new S3 server holds some writes for 15 s.
  store,
}

const { values: options } = parseArgs({
  options: {
    long: { type: 'boolean', default: false },
    part: { type: 'string', multiple: true },
    only: { type: 'string' },
  },
})

process.env['AWS_EC2_METADATA_DISABLED'] = 'true'

await runSuite('Backup and restore', { only: options.only }, async (suite) => {
  for (const name of options.part ?? Object.keys(PARTS)) {
    await suite.attempt(name, () => {
      const part = PARTS[name]
      if (part === undefined) throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`)
      return part(suite, { isLong: options.long })
    })
  }
  await stopSharedS3()
})
