/** One of the processes that main.js starts. It reports each leader, and ends with its parent. */
import { leadersOf } from './leader.js'

const [name = '', brokers = ''] = process.argv.slice(2)
const id = `process ${process.pid}`
process.on('disconnect', () => process.exit())
for await (const { leader, term } of leadersOf(name, { brokers: brokers.split(','), id })) {
  process.send?.({ id, leader, term })
}
