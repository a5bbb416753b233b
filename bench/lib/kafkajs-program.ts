/** `node kafkajs-program.ts write|read PORT TOPIC RECORDS [CA_FILE]`: so many events through kafkajs, with its default settings. */
import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import kafkajs from 'kafkajs'
import { event } from '../limit/events.ts'

const RECORDS_PER_SEND = 300
const SENDS_IN_FLIGHT = 5

const [action, port, topic = '', count, caFile] = process.argv.slice(2)
const kafka = new kafkajs.Kafka({
  brokers: [`127.0.0.1:${port}`],
  ssl: caFile !== undefined && { ca: readFileSync(caFile, 'utf8') },
  logLevel: kafkajs.logLevel.ERROR,
})
let left = Number(count)

async function write(): Promise<void> {
  const producer = kafka.producer()
  await producer.connect()
  const all = Array.from({ length: RECORDS_PER_SEND }, (_, index) => ({ value: event(index) }))
  const lane = async (): Promise<void> => {
    while (left > 0) {
      const messages = all.slice(0, left)
      left -= messages.length
      await producer.send({ topic, messages })
    }
  }
  await Promise.all(Array.from({ length: SENDS_IN_FLIGHT }, lane))
}

async function read(): Promise<void> {
  const consumer = kafka.consumer({ groupId: randomUUID() })
  const { promise, resolve } = Promise.withResolvers<void>()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachBatch({ batch }) {
      left -= batch.messages.length
      if (left <= 0) resolve()
      return Promise.resolve()
    },
  })
  await promise
}

await (action === 'write' ? write() : read())
// An orderly end would wait for the consumer's last, empty fetch.
process.exit(0)
