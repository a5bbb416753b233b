import assert from 'node:assert/strict'
import { soon } from './browser.ts'
import type { Tab } from './browser.ts'

/** Sends a record, and waits until the titles of its steps, one a line, match. `steps` must not match the record before. */
export async function walk(tab: Tab, settings: string, steps: RegExp): Promise<void> {
  await tab.go(`walk?${settings}`)
  // During an election the console refuses to send. A user would press the button again.
  await soon(async () => {
    const [response] = await Promise.all([
      tab.page.waitForResponse('**/change/walk'),
      tab.use('Send a record'),
    ])
    assert.ok(response.ok(), await response.text())
  })
  await soon(async () => {
    const titles = await tab.page.locator('.steps button span:first-child').allInnerTexts()
    assert.match(titles.join('\n'), steps)
  })
}
