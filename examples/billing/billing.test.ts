/** Months of billing on three brokers, in simulated time. Run it with `node --test`. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { simulate } from 'highwater/testing'
import { cancel, openBilling, subscribe } from './billing.ts'

const topics = {
  usage: { config: { 'flush.before.ack': true } },
  invoices: { config: { 'retention.ms': -1 } },
  'rejected-usage': {},
}

void test('each unit and each period is billed once, through a power cut', async () => {
  await simulate({ seed: 1, topics }, async ({ kafka, clock }) => {
    const use = (...lines: string[]) =>
      kafka.topic('usage').seed(lines.map((it) => ({ key: it.slice(0, 3), value: it.slice(4) })))
    const first = await openBilling(kafka.settingsFor('log'))
    const startMs = kafka.time.now()
    for (const customer of ['ada', 'ada', 'bob'])
      await subscribe(first, { id: customer, customer, startMs })
    await use('ada 5', 'bob 1', 'ada many', 'ada 7', 'eve 1')
    await kafka.topic('rejected-usage').has(2)
    assert.deepEqual(await kafka.topic('rejected-usage').values({ as: 'json' }), [
      '0:2 has no number of units',
      '0:4 names no subscriber',
    ])
    await cancel(first, { id: 'goodbye', customer: 'bob' })
    await kafka.time.skip('31 days')
    await kafka.topic('invoices').has(2)

    const second = await openBilling(kafka.settingsFor('log'))
    await use('ada 3')
    await (await kafka.powerCut()).end()
    await first.close()
    await clock.sleep(20_000)
    await kafka.time.skip('61 days')
    await kafka.topic('invoices').has(4)
    await second.close()
    assert.deepEqual(await kafka.topic('invoices').values({ as: 'json' }), [
      { customer: 'bob', period: 1, units: 1, cents: 902 },
      { customer: 'ada', period: 1, units: 12, cents: 924 },
      { customer: 'ada', period: 2, units: 3, cents: 906 },
      { customer: 'ada', period: 3, units: 0, cents: 900 },
    ])
  })
})
