/** Starts an instance, and subscribes the customers that its arguments name. */
import { openBilling, subscribe } from './billing.ts'

const billing = await openBilling({
  brokers: (process.env['BROKERS'] ?? 'localhost:9092').split(','),
})
const stop = () => void billing.close().then(() => process.exit())
process.on('SIGINT', stop).on('SIGTERM', stop)

for (const customer of process.argv.slice(2)) {
  if (billing.read((view) => view.get('accounts', customer))) continue
  await subscribe(billing, { id: `first-${customer}`, customer, startMs: Date.now() })
}
console.log(`Billing ${billing.read((view) => view.count('accounts'))} customers`)
