/** The libraries on a cluster that acknowledges before it flushes, and that they may not change. */
import { afterEach, expect, test, vi } from 'vitest'
import { DescribeConfigsRequest } from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { describeTopicConfigs } from '#client/admin'
import { openReplicatedStore, ReplicatedMachine } from '#libraries/replicated-log'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'

interface Described {
  results: Array<{ resourceName: string; configs: Array<{ name: string }> }>
}

const TOPIC_SOURCE = 1
const ALLOWED = { allowUnflushed: true }
const REFUSAL = {
  code: 'UNSUITABLE',
  message: expect.stringMatching(/power cut.*flush\.messages=1.*allowUnflushed/),
}

afterEach(() => void vi.restoreAllMocks())

/** These topics show their settings as on Apache Kafka, and by default with a `flush.messages` that stays. */
function withoutFlushing(pattern: RegExp, isFixed = true): void {
  // oxlint-disable-next-line unbound-method -- it is called with `this` below
  const { send } = NodeConnection.prototype
  vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  vi.spyOn(NodeConnection.prototype, 'send').mockImplementation(async function (
    this: NodeConnection,
    ...all
  ) {
    const response = await send.apply(this, all)
    const results = all[0].key === DescribeConfigsRequest.key ? (response as Described).results : []
    for (const result of results.filter((it) => pattern.test(it.resourceName)))
      result.configs = result.configs
        .filter(({ name }) => name !== 'flush.before.ack')
        .map((it) =>
          isFixed && it.name === 'flush.messages' ? { ...it, configSource: TOPIC_SOURCE } : it,
        )
    return response
  })
}

test(
  'a state machine and a store write to topics that do not flush only with allowUnflushed',
  inWorld(async (world) => {
    withoutFlushing(/./)
    const machine = (options = {}) =>
      ReplicatedMachine.open(world.client(), 'list', { ...LIST, ...options })
    const store = (options = {}) =>
      openReplicatedStore(world.client(), 'store', { tables: [], ...options })
    for (const open of [machine, store]) {
      expect(await failureOf(open())).toMatchObject(REFUSAL)
      await (await open(ALLOWED)).close()
    }
    await (await store({ readOnly: true })).close()
  }),
)

test(
  'a log whose cluster has become Apache Kafka gets flush.messages=1 when a program opens it',
  inWorld(async (world) => {
    const open = () => ReplicatedMachine.open(world.client(), 'list', LIST)
    await (await open()).close()
    withoutFlushing(/./, false)
    await (await open()).close()
    await world.sleep(100)
    const configs = await describeTopicConfigs(
      world.client(),
      ['list', 'list.meta'],
      ['flush.messages'],
    )
    expect(Array.from(configs.values(), ([it]) => it?.value)).toEqual(['1', '1'])
  }),
)

test(
  'a queue uses topics that do not flush only with allowUnflushed',
  inWorld(async (world) => {
    withoutFlushing(/./)
    expect(await failureOf(world.open('q'))).toMatchObject(REFUSAL)
    await (await world.open('q', ALLOWED)).add(1, { id: 'a' })
  }),
)

test(
  'a queue refuses a shared state that does not flush',
  inWorld(async (world) => {
    withoutFlushing(/queue-state/)
    const queue = await world.open('q')
    expect(await failureOf(queue.add(1, { id: 'a' }))).toMatchObject(REFUSAL)
  }),
)
