/** The assignors, the hash and the serdes of the newest Apache Kafka, in one Java machine that ends with the test file. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { DraftRecord } from '#kafka/coordinator-records'
import { encodeRecord, METADATA_VERSION_LATEST } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { assignmentOf } from '../../../src/broker/coordinators/groups/assignment/assignment.ts'
import type { Assignment } from '../../../src/broker/coordinators/groups/assignment/assignment.ts'
import type { RandomGroup } from '../../../src/broker/coordinators/groups/assignment/cases.fixture.ts'
import { kafkaJars, startJavaTool } from '../../harness/apache.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import type { Child } from '../../harness/processes.ts'

const PROGRAM = join(import.meta.dirname, 'Classes.java')

export class ApacheClasses {
  readonly #folder = temporaryFolder('classes')
  #child: Child | undefined
  #asked = 0

  /** The targets of each group; null where the assignor throws. */
  async assign(name: string, groups: readonly RandomGroup[]): Promise<Array<Assignment[] | null>> {
    const answers = await this.#ask(groups.map((group) => `${name} ${textOf(group)}`))
    return answers.map((answer, index) => {
      if (answer.startsWith('!')) return null
      const ids = Array.from(groups[index]?.topics.values() ?? [], ({ id }) => id)
      return answer.split(' ').map((target) => targetOf(target, ids))
    })
  }

  /** For each metadata log, the hash of a group that subscribes to all its topics. */
  hashes(logs: ReadonlyArray<readonly MetadataRecord[]>): Promise<string[]> {
    const hex = (record: MetadataRecord) =>
      encodeRecord(record, METADATA_VERSION_LATEST).toString('hex')
    return this.#ask(logs.map((log) => `hash ${log.map(hex).join()}`))
  }

  /** Lets the serde of `topic` read and write the records. Describes those that change. */
  async changedBySerde(topic: string, records: readonly DraftRecord[]): Promise<string[]> {
    const lines = records.map(
      ({ key, value }) => `${topic} ${key.toString('hex')} ${value?.toString('hex') ?? ''}`,
    )
    const answers = await this.#ask(lines)
    return lines.flatMap((line, at) => (line === answers[at] ? [] : `${line} → ${answers[at]}`))
  }

  async #ask(questions: readonly string[]): Promise<string[]> {
    const jars = await kafkaJars('newest')
    const child = (this.#child ??= startJavaTool(PROGRAM, [], { jars }))
    const name = `questions-${(this.#asked += 1)}`
    const file = join(this.#folder, name)
    writeFileSync(file, questions.join('\n'))
    child.write(`${file}\n`)
    await child.waitForOutput(RegExp(`^answered .*${name}\n`, 'm'), 300_000)
    return readFileSync(file, 'utf8').split('\n').slice(0, -1)
  }
}

/**
 * The partition counts, the assignable partitions, and for each member `id/instance/topics/target`.
 * A set of topics is `topic,number,number;topic,number`, and a topic is its index.
 */
function textOf({ topics, members }: RandomGroup): string {
  const all = Array.from(topics, ([name, topic]) => ({ name, ...topic }))
  const set = (
    numbersOf: (topic: (typeof all)[number]) => Iterable<number> | undefined,
  ): string => {
    let text = ''
    all.forEach((topic, index) => {
      const numbers = numbersOf(topic)
      if (numbers !== undefined) text += `;${[index, ...numbers].join()}`
    })
    return text
  }
  const described = members.map(({ memberId, instanceId, topics: names, target }) => {
    const subscription = set(({ name }) => (names.includes(name) ? [] : undefined))
    return [memberId, instanceId, subscription, set(({ id }) => target.get(id))].join('/')
  })
  const counts = set(({ partitionCount }) => [partitionCount])
  return [counts, set(({ assignable }) => assignable), ...described].join(' ')
}

function targetOf(text: string, ids: readonly string[]): Assignment {
  const topics = text.split(';').slice(1)
  return assignmentOf(
    topics.map((topic) => {
      const [index = 0, ...partitions] = topic.split(',').map(Number)
      return { topicId: ids[index] ?? '', partitions }
    }),
  )
}
