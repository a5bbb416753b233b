/** Every client reads what every client has written, with every codec. */
import { afterAll, describe, test } from 'vitest'

import { listStartAndEndOffsets } from '#client/offsets'
import { TestClient } from '../harness/client.ts'
import { eventually } from '../harness/eventually.ts'
import { once } from '../harness/once.ts'
import { useBroker } from './broker.ts'
import { codecs, nameMaker, type Codec } from './context.ts'
import { corpusPartitions, corpusWithoutNullHeaders, fullCorpus, type Corpus } from './corpus.ts'
import * as kafkajs from './kafkajs/connection.ts'
import { readWithKcat } from './kcat.ts'
import * as platformatic from './platformatic/connection.ts'
import { call, confluentKafka, franzGo } from './program.ts'
import { expectSameRecords } from './records.ts'

interface Writer {
  readonly client: string
  readonly corpus: Corpus
  write(topic: string, codec: Codec): Promise<unknown>
}

interface Reader {
  readonly client: string
  /** Throws unless the topic holds exactly the corpus. */
  read(topic: string, corpus: Corpus): Promise<unknown>
}

const name = nameMaker('corpus')
const bootstrap = await useBroker()
const admin = new TestClient(bootstrap)
const kafka = kafkajs.connectTo(bootstrap)
const programs = [confluentKafka, franzGo]

kafkajs.registerCodecs()
afterAll(() => admin.close())

const WRITERS: readonly Writer[] = [
  {
    client: kafkajs.client,
    corpus: corpusWithoutNullHeaders,
    write: (topic, codec) => kafkajs.sendCorpus(kafka, topic, codec),
  },
  {
    client: platformatic.client,
    corpus: corpusWithoutNullHeaders,
    write(topic, compression) {
      const messages = this.corpus.records.map((record) => platformatic.toMessage(topic, record))
      return platformatic.send(bootstrap, messages, { compression, acks: -1 })
    },
  },
  ...programs.map((program): Writer => ({
    client: program.client,
    corpus: fullCorpus,
    write: (topic, codec) =>
      call(program, bootstrap, fullCorpus, ['--write', topic, '--codec', codec]),
  })),
]

const READERS: readonly Reader[] = [
  { client: 'kcat', read: (topic, corpus) => readWithKcat(bootstrap, topic, corpus) },
  {
    client: kafkajs.client,
    read: async (topic, { records }) =>
      expectSameRecords(await kafkajs.readAll(kafka, topic, records.length), records),
  },
  {
    client: platformatic.client,
    read: async (topic, { records }) =>
      expectSameRecords(await platformatic.readAll(bootstrap, topic, records.length), records),
  },
  ...programs.map((program): Reader => ({
    client: program.client,
    read: (topic, corpus) => call(program, bootstrap, corpus, ['--read', topic]),
  })),
]

async function writeTopic(writer: Writer, codec: Codec): Promise<string> {
  const topic = name(codec)
  await admin.createTopic(topic, { partitions: corpusPartitions })
  // Some clients send everything anew when one partition is not ready for it.
  const partitions = Array.from({ length: corpusPartitions }, (_, partition) => ({
    topic,
    partition,
  }))
  await eventually(`the leaders of ${topic}`, () =>
    listStartAndEndOffsets(admin, partitions, 'read_uncommitted'),
  )
  await writer.write(topic, codec)
  return topic
}

for (const [writerIndex, writer] of WRITERS.entries()) {
  describe.concurrent(`written by ${writer.client}`, () => {
    for (const [codecIndex, codec] of codecs.entries()) {
      const written = once(() => writeTopic(writer, codec))
      for (const [readerIndex, reader] of READERS.entries()) {
        // In CI each topic has one reader, and each reader meets every writer with another codec.
        const isInCi = (writerIndex + codecIndex) % READERS.length === readerIndex
        test(`${reader.client}: read ${codec}`, { tags: isInCi ? [] : ['long'] }, async () => {
          await reader.read(await written(), writer.corpus)
        })
      }
    }
  })
}
