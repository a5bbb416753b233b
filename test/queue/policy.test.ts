/** The queue and the replicated log under a policy for new topics. `policy.e2e.ts` has a real one. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { CreateTopicsRequest, errorCodes } from '#kafka/protocol'
import { ClusterClient } from '#client'
import { deleteTopics, describeTopicConfigs } from '#client/admin'
import { declareQueue, deleteQueue, layoutOf, topicsOf } from '#libraries/queue'
import { ReplicatedLog } from '../../src/libraries/replicated-log/log.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'
import type { QueueWorld } from './queue-world.fixture.ts'

type Settings = Readonly<Record<string, string | undefined>>
type Send = (this: ClusterClient, ...args: unknown[]) => Promise<unknown>

/** Highwater has no such policies, so the client refuses in the controller's place. */
function refuseTopics(isRefused: (settings: Settings) => boolean): void {
  const prototype = ClusterClient.prototype as unknown as { send: Send }
  const { send } = prototype
  const spy = vi.spyOn(prototype, 'send').mockImplementation(function (
    this: ClusterClient,
    ...args
  ) {
    if (args[0] !== CreateTopicsRequest) return send.apply(this, args)
    type Topic = { name: string; configs: Array<{ name: string; value: string }> }
    const [{ name, configs }] = (args[2] as { topics: [Topic] }).topics
    if (!isRefused(Object.fromEntries(configs.map((it) => [it.name, it.value]))))
      return send.apply(this, args)
    const refusal = { name, errorCode: errorCodes.POLICY_VIOLATION, errorMessage: 'Not allowed' }
    return Promise.resolve({ topics: [refusal] })
  })
  onTestFinished(() => spy.mockRestore())
}

const hasSmallSegments = (settings: Settings) => Number(settings['segment.bytes']) < 50_000_000

async function valueOf(world: QueueWorld, topic: string, key: string) {
  return (await describeTopicConfigs(world.client(), [topic], [key])).get(topic)?.[0]?.value
}

it(
  'a queue does without preferences and with right defaults, and its dry run says so',
  inWorld(async (world) => {
    const forbidden = [
      'cleanup.policy',
      'compression.type',
      'max.message.bytes',
      'message.timestamp.after.max.ms',
      'min.insync.replicas',
      'retention.bytes',
      'unclean.leader.election.enable',
    ]
    refuseTopics((it) => hasSmallSegments(it) || forbidden.some((key) => key in it))
    const { topics } = await declareQueue(world.client(), layoutOf('q'), {})
    expect(topics.map(({ name }) => name).sort()).toEqual(topicsOf(layoutOf('q')).sort())
    expect(topics[0]).toMatchObject({
      configs: { 'segment.bytes': '67108864', 'segment.ms': '604800002' },
      refused: { 'segment.bytes': '16777216', 'cleanup.policy': 'delete' },
      status: 'accepted',
    })
    expect((await world.client().metadata(null)).topics.map(({ name }) => name)).not.toContain('q')

    const queue = await world.open('q', { keepHistoryMs: 60_000 })
    await queue.add('', { id: 'a' })
    expect(await queue.get('a')).toMatchObject({ state: 'waiting' })
    expect(await valueOf(world, 'q.delayed', 'segment.bytes')).toBe('67108864')
  }),
)

it(
  'a refused setting that is needed is named, with the default and the danger',
  inWorld(async (world) => {
    let refused = ''
    refuseTopics((it) => refused in it)
    for (const [key, open, message] of [
      ['retention.ms', () => world.open('q'), /needs retention.ms=-1, .* 604800000, waiting jobs/],
      [
        'retention.ms',
        () => ReplicatedLog.open(world.client(), 'log'),
        /needs retention.ms=-1, .* delete/,
      ],
      [
        'retention.ms',
        () => declareQueue(world.client(), layoutOf('q'), {}),
        /needs retention.ms=-1/,
      ],
      ['message.timestamp.type', () => world.open('q'), /needs .*=LogAppendTime, .* wrong time/],
    ] as const) {
      refused = key
      expect((await failureOf(open()))?.message).toMatch(message)
    }
  }),
)

it(
  'a policy may demand a setting that the queue needs too',
  inWorld(async (world) => {
    refuseTopics((it) => hasSmallSegments(it) || !('retention.ms' in it))
    await world.open('q')
    expect(await valueOf(world, 'q', 'segment.bytes')).toBe('67108864')
  }),
)

it(
  'a dry run without the permission to create still says what to declare',
  inWorld(async (world) => {
    const { topics } = await declareQueue(world.client('alice'), layoutOf('q'), {})
    expect(topics.map(({ status }) => status)).toEqual(topics.map(() => 'unchecked'))
  }),
)

it(
  'an interrupted deletion can be finished, although the queue has larger segments',
  inWorld(async (world) => {
    refuseTopics(hasSmallSegments)
    await (await world.open('q')).close()
    await deleteTopics(world.client(), [{ name: 'q' }])
    await world.sleep(100)
    expect(await deleteQueue(world.client(), layoutOf('q'))).toBe(true)
  }),
)
