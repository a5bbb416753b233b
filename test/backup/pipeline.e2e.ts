/**
 * Three nodes archive to S3 under the exactly-once load of pipeline.py, while nodes are killed and
 * the store fails. Then all disks are lost, and the pipeline goes on from one point after another.
 *
 * @module-tag long
 */
import { afterAll, beforeAll, test } from 'vitest'

import { present } from '#foundation/base'
import type { PointSummary } from '#storage/archive'
import { installConfluentKafka } from '../clients/install.ts'
import { required } from '../harness/install.ts'
import { once } from '../harness/once.ts'
import { startS3, type S3Server } from '../harness/s3.ts'
import { Story } from './pipeline-story.ts'

const FAULT_ROUNDS = 3
const POINT_COUNT = 10

let s3: S3Server
let story: Story

beforeAll(async () => {
  s3 = await startS3()
  story = await Story.create(s3, await required(installConfluentKafka()))
})
afterAll(() => Promise.all([s3.stop(), story.close()]))

/** All tests need the archive that the story leaves. Returns the points to restore. */
const whenTold = once(() => tell().catch((cause: unknown) => Promise.reject(story.explain(cause))))

async function tell(): Promise<PointSummary[]> {
  await story.begin()
  for (let round = 0; round < FAULT_ROUNDS; round++) {
    await story.killArchiver()
    await story.loseStore()
  }
  await story.revokeKey()
  await story.loseDisks()
  return story.choosePoints(POINT_COUNT)
}

test('pipeline: the archive is whole after kill -9, an outage and a revoked key', async ({
  annotate,
}) => {
  await whenTold()
  await annotate(story.summary())
})

for (let index = 0; index < POINT_COUNT; index++) {
  const nodes = index % 2 === 0 ? 3 : 1
  test(`pipeline: point ${index + 1} on ${nodes} node(s) has each input exactly once`, async ({
    annotate,
  }) => {
    const point = present((await whenTold())[index], 'The story has left enough points')
    await annotate(await story.restore(point, nodes))
  })
}

test('pipeline: no log, output or answer holds a secret', async () => {
  await whenTold()
  story.checkSecrets()
})
