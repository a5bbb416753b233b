/** `npm run test:console [-- --only TEXT] [--install]`: the console in Chromium, on a secured node and on three open ones. */
import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import type { Browser } from 'playwright-core'
import { runSuite } from '../harness/suite.ts'
import type { Suite } from '../harness/suite.ts'
import { accessChecks, openAccessChecks } from './access.ts'
import { installBrowser, launchBrowser, Tab } from './browser.ts'
import { checkBundle } from './bundle.ts'
import { contentChecks, REGISTRY_LOGIN, startRegistry } from './content.ts'
import { failureChecks } from './failures.ts'
import { groupRemedyChecks } from './group-remedies.ts'
import { formatChecks, formatRightsChecks } from './formats.ts'
import { groupChecks } from './groups.ts'
import { nodeChecks, securedNodeChecks } from './nodes.ts'
import { panelChecks } from './panels.ts'
import { searchChecks, searchRightsChecks } from './search.ts'
import { loginChecks, Secured } from './secured.ts'
import type { SecuredChecks } from './secured.ts'
import { Site } from './site.ts'
import { taskChecks } from './tasks.ts'
import { securedTopicChecks, topicChecks } from './topics.ts'
import { walkChecks } from './walk.ts'

const { values } = parseArgs({
  options: { only: { type: 'string' }, install: { type: 'boolean' } },
})

// The order matters: the first checks expect the data of `fill`, and the last ones kill nodes.
const checks = {
  ...panelChecks,
  ...taskChecks,
  ...topicChecks,
  ...contentChecks,
  ...formatChecks,
  ...searchChecks,
  ...walkChecks,
  ...openAccessChecks,
  ...groupChecks,
  ...nodeChecks,
  ...failureChecks,
}

const securedChecks: SecuredChecks = {
  ...loginChecks,
  ...formatRightsChecks,
  ...accessChecks,
  ...securedNodeChecks,
  ...groupRemedyChecks,
  ...securedTopicChecks,
  ...searchRightsChecks,
}

async function checkOpenSite(suite: Suite, browser: Browser): Promise<void> {
  if (!Object.keys(checks).some((name) => suite.wants(name))) return
  const registryUrl = await startRegistry(0, REGISTRY_LOGIN)
  const site = await Site.start(3, () => ({
    'console.schema.registry.url': registryUrl,
    'console.schema.registry.basic.auth.user.info': REGISTRY_LOGIN,
  }))
  await site.fill()
  const tab = await Tab.open(browser, site.origin())
  for (const [name, check] of Object.entries(checks)) {
    await suite.check(name, async () => {
      await check({ site, tab, browser })
      assert.deepEqual(tab.faults.splice(0), [])
    })
  }
}

async function checkSecuredSite(suite: Suite, browser: Browser): Promise<void> {
  if (!Object.keys(securedChecks).some((name) => suite.wants(name))) return
  const secured = await Secured.start(browser)
  for (const [name, check] of Object.entries(securedChecks))
    await suite.check(name, () => secured.run(check))
  await secured.site.stop()
}

await runSuite('The web console', { only: values.only }, async (suite) => {
  await suite.check('the bundle keeps its budget', () => checkBundle(suite))
  if (values.install) await installBrowser()
  const browser = await launchBrowser()
  if (browser === null) return suite.skip('all checks in a browser', 'no Chromium on the path')
  try {
    await checkSecuredSite(suite, browser)
    await checkOpenSite(suite, browser)
  } finally {
    await browser.close()
  }
})
