/** The page of a node, and the charts of the last hour. */
import assert from 'node:assert/strict'
import { PATIENCE_MS } from './browser.ts'
import type { Tab } from './browser.ts'
import { soon } from './checks.ts'
import type { Checks } from './checks.ts'
import { eventually } from '../harness/eventually.ts'
import type { SecuredChecks } from './secured.ts'

const STEP_S = 15

/** The values of a chart, the oldest first, without repeats. */
async function chart(tab: Tab, title: string): Promise<string[]> {
  const cells = tab.page.locator(`table[aria-label="${title}"] td:last-child`)
  return (await cells.allTextContents()).toReversed()
}

export const nodeChecks: Checks = {
  async 'node: its replicas can be searched and sorted, and agree with broker describe'({
    site,
    tab,
  }) {
    await site.create('placed-small', [2, 1])
    await site.create('placed-large', [3, 2])
    await site.create('placed-elsewhere', [1, 3])
    await site.send('placed-large', [{ value: 'x'.repeat(5_000) }])
    await tab.go('nodes')
    await tab.use('node 2', 'link')
    await tab.sees(/^Node 2 has \d+ replicas and leads \d+\./)
    await tab.type('Search replicas', 'placed')
    const rows = async () => (await tab.cells('Replicas')).map((row) => row.slice(0, 4).join(' '))
    const wanted = ['placed-large 0 in sync 5.1 KB', 'placed-small 0 leader 0 B']
    await soon(async () => assert.deepEqual(await rows(), wanted))
    await tab.go('node?node=2&q=placed&order=size&rows=1')
    assert.deepEqual(await rows(), wanted.slice(1))
    await tab.sees('1 of 2 shown')
    assert.match((await tab.cells('Log directories'))[0]?.[3] ?? '', /^[\d.]+ [KM]B$/)
    assert.match(
      await site.cli('broker', 'describe', '2', '--replicas'),
      /^placed-small .* leader$/m,
    )
    await tab.go('node?node=7')
    await tab.sees('The cluster has no such node')
  },

  async 'node: the charts hold what happened before the page was opened'({ site, tab }) {
    await tab.page.goto('about:blank')
    // The 300 records and the commit of `fill` are in the first sample after them.
    await eventually(
      'a sample',
      async () => {
        for (const node of [1, 2, 3]) {
          const answer = await fetch(
            `${site.origin(node)}/console/node/history/commits?group=billing`,
          )
          if (((await answer.json()) as { topics: unknown[] }).topics.length > 0) return true
        }
        return assert.fail('no node has noted the commit')
      },
      PATIENCE_MS,
    )
    const openedAt = new Date().toISOString()
    await tab.go('group?group=billing')
    await soon(async () => {
      const known = tab.page.locator('table[aria-label="Lag"] tr', { hasNotText: 'unknown' })
      const oldest = await known.locator('time').last().getAttribute('datetime')
      assert.ok(oldest !== null && oldest < openedAt, `the lag is known only since ${oldest}`)
    })
    for (const view of ['overview', 'node?node=1', 'replicas?topic=orders']) {
      await tab.go(view)
      await soon(async () => {
        const rates = (await chart(tab, 'Records in, per second')).map(Number.parseFloat)
        assert.ok(
          rates.some((rate) => rate * STEP_S >= 45),
          `${view}: ${rates.join()}`,
        )
      })
    }
  },
}

export const securedNodeChecks: SecuredChecks = {
  async 'node: a user with few rights gets only his topics and groups'({ site, admin, guest }) {
    await admin.go('node?node=1')
    await admin.sees('secret-payroll')
    await guest.go('node?node=1')
    await guest.sees('Node 1 has 3 replicas and leads 3.')
    assert.equal((await guest.cells('Log directories'))[0]?.[2], '3')
    assert.doesNotMatch(await guest.page.innerText('body'), /secret/)

    const get = (user: string, path: string): Promise<Response> =>
      fetch(`${site.origin()}/console/node/${path}`, {
        headers: { Authorization: `Basic ${btoa(`${user}:password of ${user}`)}` },
      })
    const text = async (user: string, path: string) => (await get(user, path)).text()
    for (const path of [
      'history/traffic?topic=secret-payroll',
      'history/commits?group=secret-audit',
    ])
      assert.deepEqual(
        [(await get('admin', path)).status, (await get('guest', path)).status],
        [200, 403],
      )
    await soon(async () =>
      assert.match(await text('admin', 'history/commits?group=secret-audit'), /secret-payroll/),
    )
    for (const path of ['copies', 'history/ends?topic=secret-payroll&topic=orders']) {
      assert.match(await text('admin', path), /secret-payroll/)
      assert.match(await text('guest', path), /^(?!.*secret).*orders/)
    }
    await soon(async () => {
      const all = await text('guest', 'history/traffic')
      assert.equal(all, await text('guest', 'history/traffic?topic=orders'))
      assert.notEqual(all, await text('admin', 'history/traffic'))
    })
  },
}
