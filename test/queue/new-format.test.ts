/** Which format a new queue gets, and that whoever gets the old one is told why. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { Membership } from '../../src/client/consumer/index.ts'
import { patternTypes } from '../../src/metadata/index.ts'
import { layoutOf, QueueAdmin } from '../../src/queue/index.ts'
import { failureOf, inWorld } from '../../src/queue/queue-world.fixture.ts'
import type { QueueWorld } from '../../src/queue/queue-world.fixture.ts'
import { ask, grant } from '../harness/rights/requests.ts'

function processWarnings(): string[] {
  const warnings: string[] = []
  const spy = vi
    .spyOn(process, 'emitWarning')
    .mockImplementation((text) => void warnings.push(String(text)))
  onTestFinished(() => spy.mockRestore())
  return warnings
}

async function oldWorker(world: QueueWorld): Promise<Membership> {
  const options = { groupId: 'q', topics: ['q'], warn: () => {} }
  const member = new Membership(world.client(), 'share', options)
  await world.until(() => member.epoch > 0)
  return member
}

async function allowAllButDescribingTheGroup(world: QueueWorld): Promise<void> {
  const creations = ['ALL TOPIC q', 'ALL TOPIC dlq.q', 'DESCRIBE_CONFIGS GROUP q'].map((right) =>
    grant('alice', right, {
      resourceName: right.split(' ')[2],
      resourcePatternType: patternTypes.PREFIXED,
    }),
  )
  await ask(await world.admin(), 'CreateAcls', { creations })
  await world.sleep(100)
}

it.each([
  ['lacks segment.ms=604800002', { keepsOldFormat: true }, null, undefined],
  ['workers of an older Highwater', {}, oldWorker, undefined],
  ["needs DESCRIBE on group 'q'", {}, allowAllButDescribingTheGroup, 'alice'],
])('a program whose queue gets the old format is told: %s', (reason, options, prepare, user) =>
  inWorld(async (world) => {
    const warnings = processWarnings()
    await world.open('q', options)
    await prepare?.(world)
    const queue = await world.open('q', {}, world.client(user))
    for (const id of ['a', 'b']) await queue.add('', { id })
    expect(await failureOf(queue.get('a'))).toMatchObject({ code: 'UNSUITABLE' })
    expect(warnings).toEqual([expect.stringMatching(`${reason}.*'highwater queue upgrade q'`)])
  })(),
)

it(
  'an upgrade before the first use gives no warning',
  inWorld(async (world) => {
    const warnings = processWarnings()
    const queue = await world.open('q', { keepsOldFormat: true })
    await queue.upgrade()
    expect([await queue.get('a'), warnings]).toEqual([null, []])
  }),
)

it.each(['stopped', 'never started', 'new'])(
  'a command that pauses gives the old format only to a queue whose workers it cannot see: %s',
  (workers) =>
    inWorld(async (world) => {
      const [queue, client, notes] = [await world.open('q'), world.client(), [] as string[]]
      if (workers === 'stopped') await (await oldWorker(world)).leave()
      if (workers === 'new') queue.work(() => {})
      await world.sleep(1_000)
      client.onWarning = (message) => notes.push(message)
      await new QueueAdmin(client, layoutOf('q')).pause()
      const isOld = (await failureOf(queue.get('a')))?.code === 'UNSUITABLE'
      expect([isOld, notes]).toEqual(
        workers === 'stopped'
          ? [true, [expect.stringMatching(/workers are down.*'highwater queue upgrade q'/)]]
          : [false, []],
      )
    })(),
)
