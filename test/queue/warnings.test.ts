/**
 * What a queue tells its program and its operator, and when it stays silent.
 *
 * @module-tag ci
 */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { patternTypes } from '#kafka/metadata'
import { errorCodes, UpdateFeaturesRequest } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { createTopic, deleteRecords, updateFeatures } from '#client/admin'
import { ReplicatedLog } from '../../src/libraries/replicated-log/log.ts'
import { ask, grant } from '../harness/permissions/requests.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'
import type { QueueWorld } from './queue-world.fixture.ts'

function processWarnings(): string[] {
  const warnings: string[] = []
  const spy = vi
    .spyOn(process, 'emitWarning')
    .mockImplementation((text) => void warnings.push(String(text)))
  onTestFinished(() => spy.mockRestore())
  return warnings
}

it(
  'a new queue causes no warning, in the program or in the node',
  inWorld(async (world) => {
    const warnings = processWarnings()
    await createTopic(world.client(), { name: 'orders', configs: { 'retention.ms': '-1' } })
    await world.sleep(100)
    await world.open('q', { topic: 'orders' })
    expect([...warnings, ...world.log.filter((line) => line.includes('config.ignored'))]).toEqual(
      [],
    )
  }),
)

it(
  'opening on a replicated log is refused if the queue may not become its reader',
  inWorld(async (world) => {
    const warnings = processWarnings()
    await ReplicatedLog.open(world.client(), 'shop')
    await world.open('q', { topic: 'shop' })
    expect(warnings).toEqual([])
    const creations = ['DESCRIBE TOPIC', 'DESCRIBE_CONFIGS TOPIC', 'DESCRIBE_CONFIGS GROUP'].map(
      (permission) =>
        grant('alice', permission, {
          resourceName: '*',
          resourcePatternType: patternTypes.LITERAL,
        }),
    )
    await ask(await world.admin(), 'CreateAcls', { creations })
    await world.sleep(100)
    expect(
      await failureOf(world.open('q', { topic: 'shop' }, world.client('alice'))),
    ).toMatchObject({
      code: 'NOT_ALLOWED',
      message: expect.stringContaining("the log 'shop'"),
    })
  }),
)

it.each([
  [1, 'share.version is 1'],
  [2, 'no dead-letter topic'],
])('at share.version %i, opening is refused while the broker would drop jobs', (level, reason) =>
  inWorld(async (world) => {
    const warnings = processWarnings()
    await updateFeatures(
      world.client(),
      [{ name: 'share.version', level }],
      level === 1 ? 'safe downgrade' : 'upgrade',
      false,
    )
    const creations = [
      'CREATE TOPIC',
      'DESCRIBE TOPIC',
      'DESCRIBE_CONFIGS TOPIC',
      'ALTER_CONFIGS GROUP',
    ].map((permission) =>
      grant('alice', permission, { resourceName: '*', resourcePatternType: patternTypes.LITERAL }),
    )
    await ask(await world.admin(), 'CreateAcls', { creations })
    await world.sleep(100)
    const refusal = await failureOf(world.open('q', {}, world.client('alice')))
    expect([refusal?.code, refusal?.message, warnings]).toEqual([
      'UNSUITABLE',
      expect.stringMatching(`${reason}.*allowDroppedJobs`),
      [],
    ])
    await world.open('q', { allowDroppedJobs: true }, world.client('alice'))
    for (const user of [undefined, 'alice']) {
      await world.sleep(100)
      await world.open('q', {}, world.client(user))
    }
    expect(warnings).toEqual([expect.stringContaining(reason)])
  })(),
)

it(
  'opening waits for a controller that has not registered, and so holds up share.version 2',
  inWorld(async (world) => {
    const warnings = processWarnings()
    // oxlint-disable-next-line unbound-method -- it is called with `this` below
    const { send } = NodeConnection.prototype
    const errorMessage = 'Controller 3 has not registered.'
    let refusalsLeft = 2
    const spy = vi.spyOn(NodeConnection.prototype, 'send').mockImplementation(async function (
      this: NodeConnection,
      ...all
    ) {
      const isRefused = all[0].key === UpdateFeaturesRequest.key && refusalsLeft-- > 0
      if (isRefused) return { errorCode: errorCodes.INVALID_UPDATE_VERSION, errorMessage }
      return send.apply(this, all)
    })
    onTestFinished(() => spy.mockRestore())
    await world.open('q')
    expect([refusalsLeft, warnings]).toEqual([-1, []])
  }),
)

it(
  'close works as a listener, and refuses only what looks like a misspelt option',
  inWorld(async (world) => {
    const warnings = processWarnings()
    const error = Object.assign(new Error('late'), { code: 'E', timeoutMs: -1 })
    for (const argument of [
      'SIGTERM',
      null,
      error,
      new Event('abort'),
      process,
      [1],
      { listen() {} },
    ]) {
      const queue = await world.open('q')
      await queue.close(argument as never)
      expect(await failureOf(queue.add(1))).toMatchObject({ code: 'CLOSED' })
      expect(await failureOf(queue.close({ timeoutMs: -1 }))).toMatchObject({
        code: 'INVALID_ARGUMENT',
      })
    }
    const misspelt = (await world.open('q')).close({ timeout: 5 } as never)
    expect([(await failureOf(misspelt))?.message, warnings]).toEqual([
      expect.stringContaining("'timeoutMs'"),
      [],
    ])
  }),
)

describe("records of a queue's topic that are deleted", () => {
  async function sceneOf(world: QueueWorld) {
    const topic = 'orders'
    const ran: number[] = []
    let end = 0
    await createTopic(world.client(), { name: topic })
    await world.sleep(100)
    return {
      async produce(count: number) {
        for (let left = count; left > 0; left--) await world.produce(topic, String(end++))
      },
      trim: (newStart: number) =>
        deleteRecords(world.client(), [{ topic, partition: 0, newStart }]),
      async work(until?: Promise<void>) {
        const queue = await world.open<number>('q', { topic, allowRetention: true })
        queue.work(({ value }) => ran.push(value) && until)
        return queue
      },
      async expectEnd(values: number[], ...reports: string[]) {
        await world.until(() => ran.length === values.length)
        await world.sleep(2_000)
        expect(ran).toEqual(values)
        expect(world.reports).toMatchObject(
          reports.map((text) => ({
            code: 'RECORDS_DELETED',
            message: expect.stringContaining(text),
          })),
        )
      },
    }
  }

  it(
    'before the first worker are reported',
    inWorld(async (world) => {
      const scene = await sceneOf(world)
      await scene.produce(3)
      await scene.trim(2)
      await scene.work()
      await scene.expectEnd([2], 'Offsets 0 to 1 were deleted, with 2 unfinished')
    }),
  )

  it(
    'while two workers are busy are reported once, without those that run',
    inWorld(async (world) => {
      const scene = await sceneOf(world)
      const busy = Promise.withResolvers<void>()
      await scene.produce(5)
      for (const _ of [1, 2]) await scene.work(busy.promise)
      await scene.expectEnd([0, 1])
      await scene.trim(5)
      busy.resolve()
      await scene.expectEnd([0, 1], 'Offsets 2 to 4 were deleted, with 3 unfinished')
    }),
  )

  it.each(['Highwater', 'another broker'])(
    'are reported after a restart of %s, unless they have run',
    (broker) =>
      inWorld(async (world) => {
        const brand = vi
          .spyOn(NodeConnection.prototype, 'isHighwater', 'get')
          .mockReturnValue(broker === 'Highwater')
        onTestFinished(() => brand.mockRestore())
        const scene = await sceneOf(world)
        await scene.produce(2)
        const first = await scene.work()
        await scene.expectEnd([0, 1])
        await scene.trim(2)
        await scene.expectEnd([0, 1])
        await first.close()
        await scene.produce(3)
        await scene.trim(4)
        await world.sleep(1_000)
        world.node(1).kill()
        await world.start(1)
        await scene.work()
        await scene.expectEnd([0, 1, 4], 'Offsets 2 to 3 were deleted')
      })(),
  )
})
