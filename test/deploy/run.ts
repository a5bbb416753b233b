/**
 * `npm run test:deploy`: what `deploy/` ships, and the changes that operators make to a running cluster.
 * README.md lists the parts and options.
 */
import { parseArgs } from 'node:util'

import { runSuite, type Suite } from '../harness/suite.ts'
import { monitoring } from './monitoring/index.ts'
import { upgradeChecks } from './upgrade.ts'
import { chart } from './chart/index.ts'
import { decommission } from './decommission.ts'
import { compose } from './compose.ts'
import { image } from './image.ts'
import { systemd } from './systemd.ts'

type Part = (suite: Suite, options: { readonly isLong: boolean }) => Promise<void>

const PARTS: Record<string, Part> = {
  monitoring,
  upgrade: upgradeChecks,
  chart,
  decommission,
  image,
  compose,
  systemd,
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
