/** The pictures of `pictures.ts` that need a secured node. */
import { join } from 'node:path'
import type { Browser } from 'playwright-core'
import { alterQuotas } from '#client/quotas'
import { ManualProducer } from '../harness/transactions.ts'
import { Secured } from './secured.ts'
import { withClient } from './site.ts'

export async function shootAccess(browser: Browser, into: string): Promise<void> {
  const secured = await Secured.start(browser)
  await withClient(secured.site.cluster.node(1).port, async (client) => {
    await (await ManualProducer.start(client, 'billing-1', 'orders')).sendUnannounced('k:a')
    await (await ManualProducer.start(client, 'shop-1', 'orders')).send('k:b')
    const guest = [{ entityType: 'user', entityName: 'guest' }]
    await alterQuotas(client, guest, [{ key: 'consumer_byte_rate', value: 2e7 }], false)
  })
  const tab = secured.tabOf('admin')
  const { page } = tab
  const shoot = async (name: string): Promise<void> => {
    for (const [colorScheme, width] of [
      ['light', 390],
      ['dark', 1280],
      ['light', 1280],
    ] as const) {
      await page.emulateMedia({ colorScheme })
      await page.setViewportSize({ width, height: 800 })
      await page.screenshot({ path: join(into, `secured-${name}-${colorScheme}-${width}.png`) })
    }
  }
  for (const [view, shows] of [
    ['transactions', '1 hanging'],
    ['acls', 'User:guest'],
    ['quotas', '19.1 MiB/s'],
    ['users', 'super user'],
  ] as const) {
    await tab.go(view)
    await tab.sees(shows)
    await shoot(view)
  }
  await page.getByRole('button', { name: 'Create a user' }).click()
  await page.getByLabel('Name', { exact: true }).fill('mailer')
  await page.getByLabel('Writes to topics').fill('mail.*')
  await page.getByLabel('Reads topics').fill('orders')
  await tab.sees("group 'mailer'")
  await shoot('new-user')
  await page.locator('dialog form button').click()
  await tab.sees('cannot be shown again')
  await shoot('password')
  await page.close()
  await secured.site.stop()
}
