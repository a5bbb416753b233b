/** `npm run test:console [-- --only TEXT] [--install]`: the console in Chromium, on three real nodes. */
import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { runSuite } from '../harness/suite.ts'
import { installBrowser, launchBrowser, Tab } from './browser.ts'
import { checkBundle } from './bundle.ts'
import { contentChecks, startRegistry } from './content.ts'
import { failureChecks } from './failures.ts'
import { groupChecks } from './groups.ts'
import { panelChecks } from './panels.ts'
import { Site } from './site.ts'
import { taskChecks } from './tasks.ts'
import { walkChecks } from './walk.ts'

const { values } = parseArgs({
  options: { only: { type: 'string' }, install: { type: 'boolean' } },
})

await runSuite('The web console', { only: values.only }, async (suite) => {
  await suite.check('the bundle keeps its budget', () => checkBundle(suite))
  if (values.install) await installBrowser()
  const browser = await launchBrowser()
  if (browser === null) return suite.skip('all checks in a browser', 'no Chromium on the path')
  try {
    const registryUrl = await startRegistry()
    const site = await Site.start(3, () => ({ 'console.schema.registry.url': registryUrl }))
    await site.fill()
    const tab = await Tab.open(browser, site.origin())
    // The order matters: the first checks expect the data of `fill`, and the last ones kill nodes.
    const checks = {
      ...panelChecks,
      ...taskChecks,
      ...contentChecks,
      ...walkChecks,
      ...groupChecks,
      ...failureChecks,
    }
    for (const [name, check] of Object.entries(checks)) {
      await suite.check(name, async () => {
        await check({ site, tab, browser })
        assert.deepEqual(tab.faults.splice(0), [])
      })
    }
  } finally {
    await browser.close()
  }
})
