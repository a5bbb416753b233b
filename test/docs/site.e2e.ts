/** `npm run site` in a clone, and its reader in Chromium. */
import { existsSync, globSync, readFileSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { launchBrowser, soon, Tab } from '../console/browser.ts'
import { INSTALL_TIMEOUT_MS } from '../harness/install.ts'
import { NODES, pathWithNode } from '../harness/nodes.ts'
import { Child, projectRoot, run, temporaryFolder } from '../harness/processes.ts'
import { copyWorkingTree } from '../package/working-tree.ts'
import { QUESTIONS } from './site-questions.ts'

const ADDRESS = /The manual is at (http:\/\/127\.0\.0\.1:\d+)/
const PAGES = globSync('docs/**/*.md', { cwd: projectRoot }).map(
  (page) => `/${page.replace('README.md', '').replace(/\.md$/, '.html')}`,
)

test("the site's packages have no install script, and its lock file names no registry", () => {
  const lock = readFileSync(join(projectRoot, 'site/package-lock.json'), 'utf8')
  expect(lock).toContain('"node_modules/vitepress"')
  expect(lock.match(/"(hasInstallScript|resolved)".*/g)).toBeNull()
})

describe('the site', { tags: 'long' }, () => {
  let cwd: string
  let origin: string
  let browser: Browser

  beforeAll(async () => {
    cwd = temporaryFolder('site')
    await copyWorkingTree(cwd)
    // The one command must do, so neither the root's packages nor its Node are there.
    unlinkSync(join(cwd, 'node_modules'))
    const env = { PATH: await pathWithNode(NODES.oldest) }
    const server = new Child('npm', ['run', 'site', '--', '--port', '0'], { cwd, env })
    await server.waitForOutput(ADDRESS, INSTALL_TIMEOUT_MS)
    origin = ADDRESS.exec(server.stdout)?.[1] ?? ''
    browser = await launchBrowser()
  })
  afterAll(() => browser?.close())

  async function open(path: string, width = 1280): Promise<Tab> {
    const tab = await Tab.open(browser, origin)
    onTestFinished(async () => {
      await tab.page.close()
      expect(tab.faults).toEqual([])
    })
    await tab.page.setViewportSize({ width, height: 800 })
    await tab.page.goto(origin + path, { waitUntil: 'networkidle' })
    return tab
  }

  /** The addresses of the links that a selector finds. */
  const linksIn = ({ page }: Tab, selector: string): Promise<string[]> =>
    page.evaluate(
      `[...document.querySelectorAll('${selector}')].map((a) => a.getAttribute('href'))`,
    )

  async function search(tab: Tab, typed: string): Promise<string[]> {
    const field = tab.page.locator('#localsearch-input')
    const hit = tab.page.locator('a.result').first()
    if (!(await field.isVisible())) await tab.page.getByRole('button', { name: 'Search' }).click()
    await field.fill('')
    await hit.waitFor({ state: 'detached' })
    await field.fill(typed)
    await hit.or(tab.page.locator('.no-results')).waitFor()
    return linksIn(tab, 'a.result')
  }

  test('has each answer among the first three hits of its search', async () => {
    const tab = await open('/')
    const missed: string[] = []
    for (const { answers, typed } of QUESTIONS) {
      for (const words of typed) {
        const hits = (await search(tab, words)).slice(0, 3)
        if (!hits.some((hit) => answers.test(hit))) missed.push(`${words}: ${hits.join(' ')}`)
      }
    }
    expect(missed).toEqual([])
  })

  test("leads from a hit to a table's row, on a phone", async () => {
    const tab = await open('/', 390)
    await search(tab, 'TOO_MANY_FILES SNAPSHOT_FAILED')
    await tab.page.locator('a.result[href*="troubleshooting.html#row-"]').first().click()
    const advice = tab.page.locator('tr', { hasText: 'TOO_MANY_FILES' }).locator('td').last()
    await soon(async () => {
      const { x, y, width, height } = (await advice.boundingBox()) ?? expect.unreachable()
      expect([x >= 0, y >= 0, x + width <= 390, y + height <= 800]).not.toContain(false)
    })
  })

  test('has every page of the manual once in its navigation', async () => {
    const links = await linksIn(await open('/'), '.VPSidebar a.VPLink')
    expect(links.filter((link) => link.startsWith('/docs/')).toSorted()).toEqual(PAGES.toSorted())
  })

  test('has no page that is wider than a phone', async () => {
    const { page } = await open('/', 390)
    const wide: string[] = []
    for (const path of ['/', ...PAGES]) {
      await page.goto(origin + path)
      if ((await page.evaluate('document.documentElement.scrollWidth')) !== 390) wide.push(path)
    }
    expect(wide).toEqual([])
  })

  test('draws the diagrams', async () => {
    const { page } = await open('/docs/concepts/how-it-works.html')
    await page.locator('.diagram svg').first().waitFor()
    await soon(async () => expect(await page.locator('.diagram:not(:has(svg))').count()).toBe(0))
  })

  test.for(['missing.md', 'docs/README.md#missing'])(
    'is not built with a link to %s',
    async (to) => {
      // A copy with two small pages, and with the packages that are installed already.
      const small = temporaryFolder('small-site')
      await copyWorkingTree(small)
      symlinkSync(join(cwd, 'site/node_modules'), join(small, 'site/node_modules'))
      writeFileSync(join(small, 'docs/README.md'), '# The manual\n\nText.\n')
      writeFileSync(join(small, 'README.md'), `# Top\n\n[Sound](docs/README.md), [dead](${to})\n`)
      const { code, stderr } = await run(process.execPath, ['site/main.js', '--build'], {
        cwd: small,
      })
      expect(stderr).toMatch(/these links lead nowhere\n.*missing.*\n$/)
      expect(code).toBe(1)
      expect(existsSync(join(small, 'site/dist'))).toBe(false)
    },
  )
})
