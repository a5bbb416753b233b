/** The pages of the node's own schema registry, which the console finds without a setting. */
import assert from 'node:assert/strict'
import { eventually } from '../harness/eventually.ts'
import { freePorts } from '../harness/processes.ts'
import { soon, Tab } from './browser.ts'
import { AVRO_HEX } from './content.ts'
import type { Secured } from './secured.ts'
import { Site } from './site.ts'
import { securedTest as test } from './sites.fixture.ts'

const FIELDS = [
  { name: 'id', type: 'long' },
  { name: 'item', type: ['null', 'string'] },
]
const HOSTILE = '<img src=x onerror=alert(1)>'

/** Registers an Avro record as `admin`, and returns its id. */
function register(secured: Secured, subject: string, record: object, references: object[] = []) {
  const url = `${secured.registryUrl}/subjects/${encodeURIComponent(subject)}/versions`
  const headers = {
    Authorization: `Basic ${btoa('admin:password of admin')}`,
    'Content-Type': 'application/json',
  }
  const body = JSON.stringify({ schema: JSON.stringify({ type: 'record', ...record }), references })
  return eventually(`a version of ${subject}`, async () => {
    const response = await fetch(url, { method: 'POST', headers, body })
    const text = await response.text()
    assert.equal(response.status, 200, text)
    return (JSON.parse(text) as { id: number }).id
  })
}

test('the keyboard leads from the list to the difference of any two versions', async ({
  secured,
  admin,
}) => {
  const subject = `shop/${HOSTILE}`
  const note = { name: 'note', type: 'string', doc: HOSTILE, default: '' }
  await admin.go('schemas?q=SHOP/')
  await admin.sees('No subject found')
  await register(secured, subject, { name: 'Cart', fields: FIELDS })
  await register(secured, subject, { name: 'Cart', fields: FIELDS.slice(1) })
  const id = await register(secured, subject, { name: 'Cart', fields: [note, ...FIELDS.slice(1)] })
  const changes = async () =>
    (await admin.cells('Changed lines'))
      .filter((row) => row[2])
      .map((row) => row.slice(2).join(' '))

  const listed = [subject, 'Avro', '3', `${id}`, 'BACKWARD']
  await soon(async () => assert.deepEqual(await admin.cells('Subjects'), [listed]))
  await admin.assertAccessible()
  await admin.use(subject, 'link')
  await admin.sees('6 lines added (+), 0 removed')
  await admin.choose('Compare with', '1')
  await admin.sees('From version 1 to version 3')

  await admin.go(new URL(admin.page.url()).hash.slice(2))
  await soon(async () =>
    assert.deepEqual(await changes(), [
      '− "name": "id",',
      '− "type": "long"',
      '+ "name": "note",',
      '+ "type": "string",',
      `+ "doc": "${HOSTILE}",`,
      '+ "default": ""',
    ]),
  )
  await admin.assertAccessible()
})

test("a user sees only the schemas of the user's topics, also behind a message", async ({
  secured,
  site,
  admin,
  guest,
}) => {
  const id = await register(secured, 'orders-value', { name: 'A', fields: FIELDS })
  const secretId = await register(
    secured,
    'secret-payroll-value',
    { name: 'Salary', fields: [{ name: 'order', type: 'A' }] },
    [{ name: 'A', subject: 'orders-value', version: 1 }],
  )
  const frame = (it: number) => Buffer.from(it.toString(16).padStart(10, '0') + AVRO_HEX, 'hex')
  await site.send('orders', [{ partition: 0, key: frame(secretId), value: frame(id) }])

  await guest.go('messages?topic=orders&open=0-100')
  await guest.sees('"id": 9007199254740993')
  await guest.sees(/Not decoded.*needs DESCRIBE/)
  await guest.use(`Schema ${id}`, 'link')
  await guest.sees('orders-value has 1 version.')
  await guest.sees('No schema that you can see.')
  await guest.jump('h', 'Schemas')
  await guest.sees('1 subject.')
  await guest.go('subject?subject=secret-payroll-value')
  await guest.sees("needs DESCRIBE on the topic 'secret-payroll'")

  await admin.go('replicas?topic=secret-payroll')
  await admin.page.getByLabel('Topic', { exact: true }).getByText('Schemas').click()
  await admin.sees('1 subject of secret-payroll.')
  await admin.use('secret-payroll-value', 'link')
  await admin.use('orders-value, version 1', 'link')
  await admin.sees('secret-payroll-value, version 1')
})

test('a node without a registry names one that has it', { tags: 'long' }, async ({ browser }) => {
  const [port] = await freePorts(1)
  const site = await Site.start(3, (id) => ({
    'schema.registry.listener': id === 2 ? `127.0.0.1:${port}` : '',
  }))
  const tab = await Tab.open(browser, site.origin(1))
  await soon(async () => {
    await tab.go('schemas')
    const where = ['node 2', '127.0.0.1', new URL(site.origin(2)).host]
    assert.deepEqual(await tab.cells('Nodes with a registry'), [where])
  })
  await tab.sees('This node has no schema registry, but another has.')
  await tab.assertAccessible()
  await tab.page.close()
  await site.stop()
})
