/** The small form of `test/soak/crowd.ts`, in simulated time. It counts answers in place of bytes. */
import { afterEach, expect, test, vi } from 'vitest'
import { sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { Api } from '#kafka/protocol'
import { handlers } from '#broker/server/handlers'
import { ResponseMemory } from '../../src/broker/server/admission/response-memory.ts'
import {
  RESPONSE_ELEMENT_BYTES,
  UNRESERVED_RESPONSE_ELEMENTS,
} from '../../src/broker/server/admission/response-memory.ts'
import { Crowd, crowdApis } from '../harness/crowd/crowd.ts'
import { crowdSettings } from '../harness/crowd/setup.ts'
import { sourceOf, TestWorld } from '../harness/test-world.ts'

const CLIENTS = 12
const SIZES = { topics: 20, partitionsPerTopic: 30, ownTopics: 1, fetchedTopics: 1, groups: 900 }
const BUDGET_BYTES = 1024 * 1024
/** A handler's estimate may be too low by this factor. */
const TOLERANCE = 2

afterEach(() => void vi.restoreAllMocks())

/** The structs in all lists of a response. */
function elementsIn(value: unknown): number {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return 0
  const inner = Object.values(value).reduce<number>((sum, one) => sum + elementsIn(one), 0)
  return inner + (Array.isArray(value) && typeof value[0] === 'object' ? value.length : 0)
}

/**
 * Counts the requests of an API between the start of their handler and their encoded response. The
 * handler gets slow, so that all overlap which may.
 */
function watchBuilding(api: Api, clock: Clock): { countMax: number } {
  const handler = handlers.find((one) => one.api === api) as (typeof handlers)[number]
  const { handle } = handler
  const building = new Set<ResponseMemory>()
  const seen = { countMax: 0 }
  vi.spyOn(handler, 'handle').mockImplementation(async (broker, request, context) => {
    const { memory } = context
    const accountEncodedSize = memory.accountEncodedSize.bind(memory)
    memory.accountEncodedSize = (sizeBytes) => {
      building.delete(memory)
      accountEncodedSize(sizeBytes)
    }
    seen.countMax = Math.max(seen.countMax, building.add(memory).size)
    await sleep(clock, 10)
    return handle(broker, request, context)
  })
  return seen
}

test(
  'for every API, a crowd is answered, and its long answers are built within the memory budget',
  { tags: 'ci' },
  async () => {
    const world = new TestWorld()
    await world.run(async () => {
      const limits = {
        'queued.max.request.bytes': `${BUDGET_BYTES}`,
        'socket.request.max.bytes': `${BUDGET_BYTES}`,
      }
      await world
        .node(1)
        .launch(sourceOf({ ...crowdSettings, ...limits, listeners: 'PLAINTEXT://m1:9092' }))
      const target = { io: world.io, host: 'm1', port: 9092, logDir: '/data' }
      const crowd = await Crowd.populate(target, SIZES)
      const reserveList = vi.spyOn(ResponseMemory.prototype, 'reserveForLargeResponse')
      const long: string[] = []
      for (const api of crowdApis) {
        reserveList.mockClear()
        const building = watchBuilding(api, world.node(1).process.io.clock)
        const { first } = await crowd.ask(api, CLIENTS, CLIENTS)
        const elementCount = elementsIn(first)
        if (elementCount <= TOLERANCE * UNRESERVED_RESPONSE_ELEMENTS) continue
        long.push(api.name)
        const leastBytes = (elementCount * RESPONSE_ELEMENT_BYTES) / TOLERANCE
        expect
          .soft(reserveList.mock.lastCall?.[0] ?? 0, api.name)
          .toBeGreaterThanOrEqual(leastBytes)
        expect.soft((building.countMax - 1) * leastBytes, api.name).toBeLessThan(BUDGET_BYTES)
      }
      expect(long).toEqual(expect.arrayContaining(['Metadata', 'ListGroups', 'DescribeConfigs']))
    })
  },
)
