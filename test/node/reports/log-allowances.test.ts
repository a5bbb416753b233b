import { expect, test } from 'vitest'
import { MetricRegistry } from '#foundation/io'
import type { LogFields } from '#foundation/io'
import { OffsetCommitRequest, OffsetCommitResponse } from '#kafka/protocol'
import { createTopic } from '#client/admin'
import { LogAllowances } from '../../../src/app/node/reports/log-allowances.ts'
import { FakeClock } from '../../../src/broker/coordinators/runtime/fakes.fixture.ts'
import { sourceOf, TestWorld } from '../../harness/test-world.ts'

interface Line {
  readonly message: string
  readonly fields: LogFields
}

function setUp() {
  const clock = new FakeClock()
  const lines: Line[] = []
  const { telemetry } = new LogAllowances(
    {
      metrics: new MetricRegistry(),
      log: (_level, _event, message, fields = {}) => lines.push({ message, fields }),
    },
    clock,
  )
  return { clock, lines, telemetry }
}

/** How many events the lines stand for. */
function eventsIn(lines: readonly Line[]): number {
  return lines.reduce((sum, { fields }) => sum + Number(fields['suppressed'] ?? 1), 0)
}

test('a fault that lasts gets a few lines a minute, which count all the others', async () => {
  const { clock, lines, telemetry } = setUp()
  for (let second = 0; second < 600; second++) {
    for (let index = 0; index < 8; index++) telemetry.log('warn', 'a.failed', `${second} ${index}`)
    await clock.advance(1_000)
  }
  await clock.advance(180_000)
  expect(lines.length).toBeLessThanOrEqual(50 + 10 * 6)
  expect([eventsIn(lines), lines.at(-1)?.message, clock.timerCount]).toEqual([4_800, '599 7', 0])
})

test('a flood hides no other event, no other partition, no loss of data and no audit line', () => {
  const { lines, telemetry } = setUp()
  for (let count = 0; count < 1_000; count++) {
    telemetry.log('error', 'replica.open.failed', 'flood', { partition: 't-0' })
    telemetry.log('warn', 'log.cut', 'flood')
    telemetry.log('info', 'change.topic', 'audit')
  }
  expect(lines.filter(({ message }) => message === 'flood')).toHaveLength(2 * 51)
  expect(lines.splice(0).filter(({ message }) => message === 'audit')).toHaveLength(1_000)
  telemetry.log('error', 'quorum.failed', 'event')
  telemetry.log('error', 'replica.open.failed', 'partition', { partition: 't-1' })
  telemetry.log('warn', 'log.cut', 'data')
  expect(lines.map(({ message }) => message)).toEqual(['event', 'partition', 'data'])
})

test("a flood of the controller's writes hides no other API and no other principal", () => {
  const { lines, telemetry } = setUp()
  const write = (name: string, principal: string) =>
    telemetry.log('info', 'controller.wrote', 'Wrote', { name, principal })
  for (let count = 0; count < 1_000; count++) write('CreateTopics', 'User:a')
  write('UpdateFeatures', 'User:a')
  write('CreateTopics', 'User:b')
  expect(lines).toHaveLength(203)
})

test('a long line counts as several, and one from a limiter as all that it stands for', async () => {
  const { clock, lines, telemetry } = setUp()
  for (let count = 0; count < 100; count++) {
    telemetry.log('warn', 'a.failed', 'x'.repeat(32_000), { suppressed: 7 })
  }
  await clock.advance(60_000)
  expect([lines.length, eventsIn(lines)]).toEqual([4, 700])
})

test('a node limits its lines, and says at its stop how many it has left out', () => {
  const world = new TestWorld()
  return world.run(async () => {
    const settings = { listeners: 'PLAINTEXT://m1:9092', 'log.dir.reserve.bytes': '0' }
    const running = await world.node(1).launch(sourceOf(settings))
    const connection = await world.connectTo(1)
    const configs = { 'max.message.bytes': '100' }
    await createTopic(connection, { name: '__consumer_offsets', assignments: [[1]], configs })
    await createTopic(connection, { name: 't', assignments: [[1]] })
    await world.sleep(500)
    const partition = { partitionIndex: 0, committedOffset: 0, committedMetadata: 'x'.repeat(100) }
    const commit = { groupId: 'g', memberId: '', topics: [{ name: 't', partitions: [partition] }] }
    for (let count = 0; count < 200; count++) {
      await connection.send(OffsetCommitRequest, OffsetCommitResponse, commit, { version: 8 })
    }
    await running.stop()
    const lines = world.node(1).lines.filter(({ event }) => event === 'coordinator.append.failed')
    expect([lines.length, eventsIn(lines)]).toEqual([51, 200])
  })
})
