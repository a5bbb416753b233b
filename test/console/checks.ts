import type { Browser } from 'playwright-core'
import { eventually } from '../harness/eventually.ts'
import { PATIENCE_MS } from './browser.ts'
import type { Tab } from './browser.ts'
import type { Site } from './site.ts'

/** Checks by name. `tab` shows the console of node 1. */
export type Checks = Record<
  string,
  (given: { site: Site; tab: Tab; browser: Browser }) => Promise<void>
>

/** Repeats assertions on a live page until they hold. */
export async function soon(assertions: () => Promise<void>): Promise<void> {
  await eventually('the page', () => assertions().then(() => true), PATIENCE_MS)
}
