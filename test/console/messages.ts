/** What the tests ask of the page of messages. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { soon } from './browser.ts'
import type { Tab } from './browser.ts'

export async function showsKeys(tab: Tab, wanted: readonly string[]): Promise<void> {
  await soon(async () => {
    assert.equal(await tab.page.locator('[aria-busy=true]').count(), 0)
    const keys = (await tab.cells('Messages')).map((row) => row[3])
    assert.deepEqual(keys, wanted)
  })
}

/** Presses the button, and returns the file's text. */
export async function exported(tab: Tab, button: string): Promise<string> {
  const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.use(button)])
  return readFileSync(await download.path(), 'utf8')
}
