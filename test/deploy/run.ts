/**
 * `npm run test:deploy`: what `deploy/` ships, and the changes that operators make to a running cluster.
 * README.md lists the parts and options.
 */
import { parseArgs } from 'node:util'

import { runSuite, type Suite } from '../harness/suite.ts'
import { chart } from './chart/index.ts'
import { compose } from './compose.ts'
import { decommission } from './decommission.ts'
import { image } from './image.ts'
import { monitoring } from './monitoring/index.ts'
import { systemd } from './systemd.ts'
import { upgrade } from './upgrade.ts'

type Part = (suite: Suite, options: { readonly isLong: boolean }) => Promise<void>

const PARTS: Record<string, Part> = {
  image,
  compose,
  systemd,
  chart,
  monitoring,
  upgrade,
  decommission,
}

const { values: options } = parseArgs({
  options: {
    long: { type: 'boolean', default: false },
    part: { type: 'string', multiple: true },
    only: { type: 'string' },
  },
})

await runSuite('Deploy, watch and change', { only: options.only }, async (suite) => {
  for (const name of options.part ?? Object.keys(PARTS)) {
    await suite.attempt(name, () => {
      const part = PARTS[name]
      if (part === undefined) throw new Error(`the parts are ${Object.keys(PARTS).join(', ')}`)
      return part(suite, { isLong: options.long })
    })
  }
})
