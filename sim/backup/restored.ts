/**
 * Checks a restored cluster, through its clients' protocol.
 *
 * - Its records, offsets and metadata pass `checks.ts`.
 * - Once the pipelines have started, no transaction is open, and none is half there: both output
 *   partitions have exactly the inputs below the committed offset.
 * - The pipelines run to their end, and then each input is there once.
 * - A new producer gets an id that the original cluster has never given out, not even after the point.
 */
import type { TopicPartition } from '#foundation/base'
import type { MetadataImage } from '#kafka/metadata'
import type { RecordView } from '#kafka/records'
import {
  endOffset,
  fetchRecords,
  stableOffset,
  startOffset,
} from '../cluster/transactions/requests.ts'
import { Violation } from '../violation.ts'
import { checkLog, checkMetadata, checkOffset } from './checks.ts'
import type { LogContent, Moment } from './checks.ts'
import { Copier } from './copier.ts'
import type { User } from './scene.ts'
import { EVENTS, INPUTS, OUTPUTS, PIPELINES, READERS } from './shadow.ts'
import { newProducerId } from './writers.ts'

const STABLE_TRIES_MAX = 100

export async function checkRestored(
  user: User,
  image: MetadataImage,
  moment: Moment,
): Promise<void> {
  const { shadow } = user.scene
  checkMetadata(moment, shadow, image)
  const inputs: string[][] = []
  for (const log of shadow.logs.filter(({ topicId }) => image.topics.byId(topicId))) {
    const content = await readLog(user, log)
    checkLog(moment, log, content)
    if (log.topic === INPUTS) inputs[log.partition] = valuesOf(content)
    if (log.topic !== EVENTS) continue
    const offset = Math.max(0, Number(await stableOffset(user, READERS, log)))
    checkOffset(moment, { id: READERS, commits: shadow.commitsOf(READERS) }, offset, content.end)
  }
  // The first point may be older than the topics.
  if (inputs.length > 0) await checkPipelines(user, moment, inputs)
  const producerId = await newProducerId(user)
  if (shadow.producerIds.has(producerId)) {
    throw new Violation('producer id', `${moment.name} gives out ${producerId} again`)
  }
}

/** What a read_committed consumer gets. Waits until it can read to the end. */
export async function readLog(user: User, log: TopicPartition): Promise<LogContent> {
  const start = await startOffset(user, log)
  const end = await endOffset(user, log, 'uncommitted')
  const records: RecordView[] = []
  for (let position = start, tries = 0; position < end;) {
    const fetched = await fetchRecords(user, log, position, { maxWaitMs: 100 })
    if (fetched.offsetEnd === position && ++tries > STABLE_TRIES_MAX) {
      const what = `${log.topic}-${log.partition} can be read up to ${position} of ${end}`
      throw new Violation('hanging transaction', `${user.client.process.name}: ${what}`)
    }
    records.push(...fetched.records)
    position = fetched.offsetEnd
  }
  return { start, end, records }
}

async function checkPipelines(
  user: User,
  moment: Moment,
  inputs: readonly string[][],
): Promise<void> {
  const { shadow } = user.scene
  const pipelines = []
  for (const partition of PIPELINES) {
    const copier = new Copier(user, partition)
    const values = inputs[partition] ?? []
    const offset = await copier.start()
    checkOffset(
      moment,
      { id: copier.id, commits: shadow.commitsOf(copier.id) },
      offset,
      values.length,
    )
    pipelines.push({ copier, values, copied: values.slice(0, offset) })
  }
  await checkOutputs(
    user,
    moment,
    'torn transaction',
    pipelines.flatMap(({ copied }) => copied),
  )
  for (const { copier, values } of pipelines) await copier.finish(values.length)
  await checkOutputs(user, moment, 'exactly once', inputs.flat())
}

async function checkOutputs(
  user: User,
  moment: Moment,
  checker: string,
  wanted: readonly string[],
): Promise<void> {
  for (const partition of PIPELINES) {
    const found = valuesOf(await readLog(user, { topic: OUTPUTS, partition }))
    const copies = Map.groupBy(found, (value) => value)
    const expected = new Set(wanted)
    for (const value of new Set([...wanted, ...found])) {
      const count = copies.get(value)?.length ?? 0
      if (count === Number(expected.has(value))) continue
      throw new Violation(
        checker,
        `in ${moment.name}, ${OUTPUTS}-${partition} has ${value} ${count} times`,
      )
    }
  }
}

function valuesOf({ records }: LogContent): string[] {
  return records.map(({ value }) => String(value))
}
