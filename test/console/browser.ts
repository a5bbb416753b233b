/** Headless Chromium, and a tab that notes everything a page must not do. */
import assert from 'node:assert/strict'
import axe from 'axe-core'
import { chromium } from 'playwright-core'
import type { Browser, Locator, Page } from 'playwright-core'
import { isLong } from '../harness/depth.ts'
import { eventually } from '../harness/eventually.ts'
import { installFromDebian, required } from '../harness/install.ts'
import { run } from '../harness/processes.ts'

const PROGRAMS = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']
const TAB_STOPS_MAX = 120
/** How long a check waits for one condition. Only a failing check uses it up. */
export const PATIENCE_MS = 120_000

const WHEN_LOADED = `new Promise((resolve, reject) => {
  const observer = new MutationObserver(() => setTimeout(look))
  function look() {
    const isServed = document.querySelector('footer')?.textContent.includes('Served by node')
    if (!isServed || document.querySelector('[aria-busy=true]')) return
    observer.disconnect()
    resolve()
  }
  observer.observe(document, { subtree: true, childList: true, attributes: true, characterData: true })
  setTimeout(() => reject(new Error('still loading: ' + document.body.innerText)), ${PATIENCE_MS})
  look()
})`

async function findChromium(): Promise<string | null> {
  for (const name of PROGRAMS) {
    const { code, stdout } = await run('sh', ['-c', `command -v ${name}`])
    if (code === 0) return stdout.trim()
  }
  return null
}

/** Installs Debian's Chromium if there is none on the path, which needs root. */
export async function launchBrowser(): Promise<Browser> {
  const name = 'chromium-headless-shell'
  if ((await findChromium()) === null) await required(installFromDebian(name, [name]))
  const executablePath = (await findChromium()) ?? assert.fail(`${name} is not on the path`)
  const args = ['--disable-gpu', '--disable-quic']
  return chromium.launch({ executablePath, args, timeout: PATIENCE_MS })
}

/** Repeats assertions on a live page until they hold. */
export async function soon(assertions: () => Promise<void>): Promise<void> {
  await eventually('the page', () => assertions().then(() => true), PATIENCE_MS)
}

export class Tab {
  readonly page: Page
  readonly #origin: string
  /** Script errors, policy violations, dialogs, and requests to other origins. */
  readonly faults: string[] = []

  private constructor(page: Page, origin: string) {
    this.page = page
    this.#origin = origin
    page.on('pageerror', (error) => this.faults.push(error.message))
    page.on('dialog', (dialog) => this.faults.push(`dialog: ${dialog.message()}`))
    page.on('console', (message) => {
      // The page reports refused calls itself, and some checks provoke them.
      const isRefusal =
        message.text().startsWith('Failed to load resource') && !message.text().includes('404')
      if (message.type() === 'error' && !isRefusal) this.faults.push(message.text())
    })
    page.on('request', (request) => {
      if (new URL(request.url()).origin !== origin) this.faults.push(`request to ${request.url()}`)
    })
  }

  static async open(browser: Browser, origin: string): Promise<Tab> {
    const page = await browser.newPage({
      viewport: { width: 1280, height: 800 },
      reducedMotion: 'reduce',
    })
    page.setDefaultTimeout(PATIENCE_MS)
    return new Tab(page, origin)
  }

  /** Loads a view from its address alone, and waits until its figures are there. */
  async go(view: string): Promise<void> {
    await this.page.goto('about:blank')
    await this.page.goto(`${this.#origin}/#/${view}`)
    // A locator polls at growing intervals of up to 500 ms. This looks at every change of the page.
    await this.page.evaluate(WHEN_LOADED)
  }

  async sees(text: string | RegExp): Promise<void> {
    try {
      await this.page.getByText(text).filter({ visible: true }).first().waitFor()
    } catch {
      assert.fail(`wanted ${text} in: ${(await this.page.innerText('body')).slice(0, 2_500)}`)
    }
  }

  /** The text of each cell of a table's body. */
  async cells(table: string): Promise<string[][]> {
    const rows = await this.page.locator(`table[aria-label="${table}"] tbody tr`).allInnerTexts()
    return rows.map((row) => row.split('\t').map((cell) => cell.trim()))
  }

  async press(...keys: string[]): Promise<void> {
    for (const key of keys) await this.page.keyboard.press(key)
  }

  /** Reaches a button or link with the Tab key, and presses Enter. */
  async use(name: string, role: 'button' | 'link' = 'button'): Promise<void> {
    await this.tabTo(this.page.getByRole(role, { name, exact: true }))
    await this.press('Enter')
  }

  /** Reaches a field with the Tab key, and types. */
  async type(label: string, text: string): Promise<void> {
    await this.tabTo(this.page.getByLabel(label, { exact: true }))
    await this.page.keyboard.type(text)
  }

  /** Reaches a list with the Tab key, and chooses with the arrow keys. Typing would depend on its speed. */
  async choose(label: string, option: string): Promise<void> {
    const list = this.page.getByLabel(label, { exact: true })
    await this.tabTo(list)
    const options = await list.locator('option').allTextContents()
    const index = options.findIndex((text) => text.startsWith(option))
    assert.ok(index >= 0, `wanted ${option} in: ${options.join()}`)
    await this.press('Home', ...Array.from({ length: index }, () => 'ArrowDown'))
  }

  /** Opens a page with `g` and a letter, and waits until it has taken the focus. */
  async jump(letter: string, title: string): Promise<void> {
    await this.press('g', letter)
    await this.page.getByRole('main', { name: title }).waitFor()
  }

  async tabTo(target: Locator): Promise<void> {
    const enabled = target.and(this.page.locator(':not(:disabled)'))
    let element = await enabled.elementHandle()
    for (let stop = 0; stop < TAB_STOPS_MAX; stop++) {
      // A locator searches the whole page, so it is asked only at the goal, or if the page has changed.
      if (await element.evaluate((it) => !it.isConnected || it.matches(':focus'))) {
        if ((await target.and(this.page.locator(':focus')).count()) > 0) return
        element = await enabled.elementHandle()
      }
      await this.press('Tab')
    }
    assert.fail(`the Tab key does not reach ${String(target)}`)
  }

  /**
   * The page must fit a desktop in light colours, and 400 px in dark ones. A long run lets axe judge
   * both. Other runs take dark colours on a desktop, which hides nothing.
   */
  async assertAccessible(): Promise<void> {
    await this.page.evaluate(axe.source)
    await this.#show('dark', 400)
    if (!isLong) await this.#show('dark', 1280)
    await this.#runAxe('dark')
    await this.#show('light', 1280)
    if (isLong) await this.#runAxe('light')
  }

  async #show(colorScheme: 'dark' | 'light', width: number): Promise<void> {
    await this.page.emulateMedia({ colorScheme })
    await this.page.setViewportSize({ width, height: 800 })
    await soon(async () =>
      assert.equal(await this.page.evaluate('document.documentElement.scrollWidth'), width),
    )
  }

  async #runAxe(colours: string): Promise<void> {
    const found = await this.page.evaluate<axe.Result[]>(
      'axe.run({ resultTypes: ["violations"] }).then((it) => it.violations)',
    )
    assert.deepEqual(
      found.map(({ id, nodes }) => `${colours} ${id}: ${nodes[0]?.html}`),
      [],
    )
  }
}
