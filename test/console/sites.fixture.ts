/**
 * What the console's tests get. The tests of one file share a browser, a site and its tabs, each of
 * which starts when the first test asks for it, and ends with the file. Give what a test adds names of its own.
 */
import assert from 'node:assert/strict'
import { test as base } from 'vitest'
import type { Settings } from '../harness/broker.ts'
import { longTimeouts } from '../harness/long-timeouts.ts'
import { launchBrowser, Tab } from './browser.ts'
import { REGISTRY_LOGIN, startRegistry } from './content.ts'
import { Secured } from './secured.ts'
import { Site } from './site.ts'

const FILE = { scope: 'file' } as const

// oxlint-disable-next-line no-empty-pattern -- vitest reads what a fixture needs from this pattern
const inBrowser = base.extend('browser', FILE, async ({}, { onCleanup }) => {
  const browser = await launchBrowser()
  onCleanup(() => browser.close())
  return browser
})

/** `site` has three nodes with these settings, after {@link Site.fill}. `tab` shows node 1. */
export function testOnThreeNodes(settings: Settings) {
  return inBrowser
    .extend('site', FILE, async () => {
      const registryUrl = await startRegistry(0, REGISTRY_LOGIN)
      const site = await Site.start(3, () => ({
        ...settings,
        'console.schema.registry.url': registryUrl,
        'console.schema.registry.basic.auth.user.info': REGISTRY_LOGIN,
      }))
      await site.fill()
      return site
    })
    .extend('sharedTab', FILE, ({ browser, site }) => Tab.open(browser, site.origin()))
    .extend('tab', ({ sharedTab }, { onCleanup }) => {
      onCleanup(() => leave([sharedTab]))
      return sharedTab
    })
}

export const test = testOnThreeNodes(longTimeouts)

/** `site` is the one node of {@link Secured}. `admin` and `guest` are the tabs of these users. */
export const securedTest = inBrowser
  .extend('sharedSecured', FILE, ({ browser }) => Secured.start(browser))
  .extend('secured', ({ sharedSecured }, { onCleanup }) => {
    onCleanup(() => leave(sharedSecured.tabs))
    return sharedSecured
  })
  .extend('site', ({ secured }) => secured.site)
  .extend('admin', ({ secured }) => secured.tabOf('admin'))
  .extend('guest', ({ secured }) => secured.tabOf('guest'))

/** Leaves no page open that would keep a node busy. Fails the test for what its pages did wrong. */
async function leave(tabs: readonly Tab[]): Promise<void> {
  for (const { page } of tabs) await page.goto('about:blank')
  assert.deepEqual(
    tabs.flatMap(({ faults }) => faults.splice(0)),
    [],
  )
}
