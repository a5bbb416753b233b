/** The whole shop on three brokers inside the test process. Run it with `node --test`. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import Fastify from 'fastify'
import { openQueue } from 'highwater/queue'
import { startCluster } from 'highwater/testing'
import type { Mail } from './mails.ts'
import type { Order } from './rules.ts'
import { addShop } from './shop.ts'

const PATIENCE = { timeout: 120_000 }
const kafka = await startCluster({ topics: ['payments'], timeoutMs: PATIENCE.timeout })
const dataDir = mkdtempSync(join(tmpdir(), 'shop-'))
/** As a mail service does, it keeps one mail for each key. */
const mailsByKey = new Map<string, string>()
const sent = () => [...mailsByKey.values()].sort()
const app = Fastify()
await addShop(app, {
  connection: kafka.settingsFor('log'),
  queueConnection: kafka.settingsFor('queue'),
  dataDir,
  isEmbedded: false,
  surveyMs: 3_600_000,
  sendMail: ({ subject, order }, key) => void mailsByKey.set(key, `${subject}-${order}`),
})
const mails = await openQueue<Mail>('mails', kafka.settingsFor('queue'))

after(async () => {
  await Promise.all([app.close(), mails.close()])
  await kafka.close()
  rmSync(dataDir, { recursive: true })
})

const post = (url: string, body: object) => app.inject({ method: 'POST', url, body })
const buy = (id: string, item = 'tea', quantity = 1) =>
  post('/orders', { id, email: `${id}@example.com`, item, quantity })
const orderOf = async (id: string) =>
  (await app.inject('/admin/orders')).json<Order[]>().find((order) => order.id === id)

void test('a repeated request is one order, and one above the limit is refused', async (t) => {
  const answer = { id: 'twice', result: 'accepted', cents: 650 }
  for (const isRepeat of [false, true])
    assert.deepEqual((await buy('twice', 'cake')).json(), { ...answer, isRepeat })
  assert.equal((await buy('twice', 'cake', 2)).statusCode, 409)
  assert.equal((await buy('large', 'cake', 5)).json<Order>().result, 'refused')
  assert.equal((await buy('unknown', 'soup')).statusCode, 400)
  await buy('last')
  await t.waitFor(async () => {
    assert.deepEqual((await app.inject('/admin/sales')).json(), { cake: 650, tea: 400 })
    assert.deepEqual(sent(), ['accepted-last', 'accepted-twice', 'refused-large'])
  }, PATIENCE)
})

void test('a payment marks its order as paid', async () => {
  await buy('paid')
  await kafka.topic('payments').seed(['paid'])
  await kafka.group('payments').caughtUp()
  assert.equal((await orderOf('paid'))?.isPaid, true)
})

void test('the survey comes later, but not to a buyer who was forgotten', async (t) => {
  await buy('stays')
  await buy('leaves')
  const survey = await t.waitFor(async () => {
    for await (const { id, value } of mails.jobs('delayed'))
      if (value?.order === 'leaves') return id
    throw new Error('It has no survey yet')
  }, PATIENCE)
  await post('/admin/forget', { email: 'leaves@example.com' })
  await t.waitFor(async () => assert.equal((await mails.get(survey))?.state, 'cancelled'), PATIENCE)
  await kafka.time.skip('1h')
  await mails.idle()
  assert.deepEqual(
    [sent().includes('survey-stays'), sent().includes('survey-leaves')],
    [true, false],
  )
  assert.equal((await orderOf('leaves'))?.email, null)
})

void test('orders and mails survive the death of a broker', async (t) => {
  await buy('before')
  await kafka.leaderOf('orders').kill()
  await buy('after')
  assert.equal((await orderOf('before'))?.result, 'accepted')
  await t.waitFor(
    () => assert.ok(sent().includes('accepted-before') && sent().includes('accepted-after')),
    PATIENCE,
  )
})
