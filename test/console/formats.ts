/** Numbers, internal topics, and the console's login at the schema registry. */
import assert from 'node:assert/strict'
import type { Tab } from './browser.ts'
import { soon } from './checks.ts'
import type { Checks } from './checks.ts'
import { REGISTRY_LOGIN } from './content.ts'
import type { SecuredChecks } from './secured.ts'

const hex = (digits: string): Buffer => Buffer.from(digits, 'hex')

function shows(tab: Tab, ...wanted: string[]): Promise<void> {
  return soon(async () => {
    const rows = await tab.cells('Messages')
    assert.deepEqual(
      rows.map((row) => `${row[3]} ${row[4]}`),
      wanted,
    )
  })
}

export const formatChecks: Checks = {
  async 'formats: numbers are shown, found and produced'({ site, tab }) {
    await site.create('counts')
    await site.send('counts', [
      { key: hex('0000002a'), value: hex('bff8000000000000') },
      { key: hex('00000000075bcd15'), value: hex('ffffffff') },
    ])
    await tab.go('produce?topic=counts')
    await tab.choose('Value is', 'double')
    await tab.page.getByLabel('Value', { exact: true }).fill('0.1')
    await tab.use('Produce')
    await tab.sees('at offset 2')
    await tab.go('messages?topic=counts&from=start')
    await shows(tab, '42 bf f8 00 00 00 00 00 00', '123456789 -1', '(null) 3f b9 99 99 99 99 99 9a')
    await tab.go('messages?topic=counts&format=double&q=-1.5')
    await shows(tab, '42 -1.5')
  },

  async "formats: the registry's login is used, and is no readable setting"({ site, tab }) {
    await site.create('named')
    await site.send('named', [{ key: 'k', value: hex('00000000010200') }])
    await tab.go('messages?topic=named')
    await shows(tab, 'k {"id":1,"item":null}')
    const settings = await site.cli('config', 'describe', 'broker', '1', '--all')
    assert.match(settings, /console.schema.registry.basic.auth.user.info/)
    assert.ok(!settings.includes(REGISTRY_LOGIN))
  },
}

export const formatRightsChecks: SecuredChecks = {
  async 'formats: an internal topic is decoded only for those who may read it'({ admin, guest }) {
    await admin.go('messages?topic=__consumer_offsets&q=%22secret-audit%22')
    await soon(async () => {
      const [row = []] = await admin.cells('Messages')
      assert.match(`${row[3]} ${row[4]}`, /"secret-audit".*"secret-payroll".* \{"offset":1,/)
    })
    await guest.go('messages?topic=__consumer_offsets')
    await guest.sees('There is no topic __consumer_offsets that you may see')
    assert.doesNotMatch(await guest.page.innerText('body'), /secret/)
  },
}
