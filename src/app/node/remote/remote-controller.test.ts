import { expect, test } from 'vitest'
import { BrokerSettings } from '#kafka/metadata'
import { CreateTopicsResponse, encodeResponse, errorCodes } from '#kafka/protocol'
import { RpcError } from '#kafka/rpc'
import { controllerRequests } from '#broker/controller'
import type { ControllerChannel } from './controller-channel.ts'
import { Forwarder } from './forwarder.ts'
import { RemoteController } from './remote-controller.ts'
import type { RemoteControllerOptions } from './remote-controller.ts'
import { topicCreator } from './topic-creator.ts'
import type { TopicCreatorOptions } from './topic-creator.ts'

const answer = (errorCode: number) => ({
  topics: [{ name: 't', errorCode, errorMessage: null, configs: [] }],
})

/**
 * Error codes of CreateTopics and of an automatic creation, on a node whose own controller loses
 * its leadership during the request.
 */
async function create(askSuccessor: () => Promise<unknown>): Promise<unknown[]> {
  const local = { isActive: true, submit: () => Promise.resolve(answer(errorCodes.NOT_CONTROLLER)) }
  const controller = new RemoteController({
    local,
    forwarder: new Forwarder({ ask: askSuccessor } as unknown as ControllerChannel, () => true),
  } as unknown as RemoteControllerOptions)
  const ensureTopic = topicCreator({
    io: {},
    local,
    remote: controller,
    changes: { watch: (_what: unknown, _request: unknown, response: unknown) => response },
    defaults: { whenSettled: () => Promise.resolve(new BrokerSettings(new Map())) },
    settings: () => new BrokerSettings(new Map()),
  } as unknown as TopicCreatorOptions)
  const { topics } = await controller.submit(controllerRequests.createTopics, {
    topics: [{ name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
    timeoutMs: 1_000,
    validateOnly: false,
  })
  return [topics[0]?.errorCode, await ensureTopic('t')]
}

test('a request goes to the next controller when the local one loses its leadership', async () => {
  const frame = Buffer.concat(encodeResponse(CreateTopicsResponse, 7, 0, answer(0)))
  const envelope = { errorCode: 0, responseData: frame.subarray(4) }
  expect(await create(() => Promise.resolve(envelope))).toEqual([0, 0])
})

test('a client never sees NOT_CONTROLLER, even when no controller answers in time', async () => {
  expect(await create(() => Promise.reject(new RpcError('TIMED_OUT', 'No controller')))).toEqual([
    errorCodes.REQUEST_TIMED_OUT,
    errorCodes.LEADER_NOT_AVAILABLE,
  ])
})
