/**
 * Decommissions brokers of whole clusters in simulated time. test/deploy has the real command.
 *
 * @module-tag ci
 */
import { expect, it } from 'vitest'
import { present } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { ClusterClient } from '#client'
import {
  alterConfigs,
  alterReassignments,
  createTopic,
  describeConfigs,
  describeTopics,
  endThrottle,
  heldRate,
  holdThrottle,
  listBrokers,
  listReassignments,
  logDirsOf,
  moveToLogDirs,
  setThrottle,
  throttleReassignments,
} from '#client/admin'
import type { ConfigTarget } from '#client/admin'
import { adviceOn } from '../../../src/app/cli/decommission/advice.ts'
import {
  cancelDecommission,
  Decommission,
} from '../../../src/app/cli/decommission/decommission-driver.ts'
import type {
  DecommissionOptions,
  Ending,
} from '../../../src/app/cli/decommission/decommission-driver.ts'
import {
  nextSteps,
  describeLeavingBroker,
} from '../../../src/app/cli/decommission/leaving-broker.ts'
import { cluster } from '../../node/storage/nodes.fixture.ts'
import type { TestNode } from '../../node/storage/nodes.fixture.ts'

const LEAVING = 3
const LIST = 'leader.replication.throttled.replicas'
const RATE = 'leader.replication.throttled.rate'

class Killed extends Error {}

/** Calls `before` with the name of each request that it is about to send. */
class WatchedClient extends ClusterClient {
  before: (request: string) => Promise<void> | void = () => {}
  readonly #watched = new WeakSet<NodeConnection>()

  override async any(): Promise<NodeConnection> {
    return this.#watch(await super.any())
  }

  override async node(id: number): Promise<NodeConnection> {
    return this.#watch(await super.node(id))
  }

  #watch(node: NodeConnection): NodeConnection {
    if (this.#watched.has(node)) return node
    this.#watched.add(node)
    const send = node.send.bind(node)
    node.send = async (request, ...rest) => {
      await this.before(request.name)
      return send(request, ...rest)
    }
    return node
  }
}

/** Three brokers, of which the first is the controller. */
async function start(settings: Record<string, string> = {}) {
  const nodes = await cluster(['broker,controller', 'broker', 'broker'], settings)
  const [first, , leaving] = nodes
  await first.start({}, nodes.slice(1))
  const io = { ...first.io, fetchJson: () => Promise.reject(new Error('no HTTP here')) }
  const connect = (): WatchedClient =>
    new WatchedClient(io, [{ host: 'm1', port: 9092 }], 10_000, 't')
  const run = <T>(work: Promise<T>): Promise<T> =>
    first.machine.world.settle(work, { forMs: 300_000 })
  const client = connect()
  const lines: string[] = []
  const defaults = {
    throttle: null,
    balancesBytes: false,
    stopWaitMs: 0,
    say: (line: string) => void lines.push(line),
    signal: new AbortController().signal,
  }
  const decommission = (options: Partial<DecommissionOptions> = {}, by = client): Promise<Ending> =>
    run(new Decommission(by, LEAVING, { ...defaults, ...options }).run())
  const replicas = async (): Promise<string[]> =>
    (await run(describeTopics(client, null))).flatMap(({ partitions }) =>
      partitions.map((it) => it.replicas.toSorted((a, b) => a - b).join()),
    )
  const brokers = async (): Promise<number[]> =>
    (await run(listBrokers(client))).map(({ id }) => id)
  return { nodes, first, leaving, client, connect, run, decommission, replicas, brokers, lines }
}

/** All that is set for the topic `t` and for single brokers, but for the cordon. */
async function settingsOf(client: ClusterClient): Promise<string[]> {
  const targets: ConfigTarget[] = [
    { kind: 'topic', name: 't' },
    ...['1', '2', '3'].map((name) => ({ kind: 'broker', name }) as const),
  ]
  const found = await Promise.all(
    targets.map(async (target) =>
      (await describeConfigs(client, target))
        .filter(({ source, name }) => source === target.kind && name !== 'cordoned.log.dirs')
        .map(({ name, value }) => `${target.name} ${name}=${value}`),
    ),
  )
  return found.flat()
}

async function withOperatorsThrottles(client: ClusterClient): Promise<string[]> {
  await alterConfigs(
    client,
    { kind: 'topic', name: 't' },
    [{ name: LIST, value: '0:3,1:1' }],
    false,
  )
  await alterConfigs(
    client,
    { kind: 'broker', name: '1' },
    [{ name: RATE, value: '777777' }],
    false,
  )
  return settingsOf(client)
}

/** A broker that cannot fetch from its leaders never finishes a move. */
function cutOff(node: TestNode, from: TestNode): { end(): void } {
  const { network } = node.machine.world
  network.partition([node.machine], [from.machine])
  return { end: () => network.heal() }
}

it('goes on after a kill behind any of its changes, and leaves the throttles as they were', async () => {
  const { first, leaving, client, connect, run, decommission, replicas, brokers } = await start()
  await first.create('t', [3, 1], [2, 3], [1, 2])
  await leaving.produce('t')
  const before = await run(withOperatorsThrottles(client))
  expect(before).toHaveLength(2)

  const seen = new Set<string>()
  /** Lets each run make one change more than the last, and gives each another rate. */
  const untilItEnds = async (): Promise<Ending> => {
    for (let limit = 1; limit < 50; limit++) {
      const mortal = connect()
      let changes = 0
      mortal.before = (request) => {
        if (changes >= limit) throw new Killed()
        if (request.includes('Alter')) changes += 1
      }
      try {
        return await decommission({ throttle: 1_000_000 + limit }, mortal)
      } catch (error) {
        if (!(error instanceof Killed)) throw error
        for (const line of await run(settingsOf(client))) seen.add(line)
      } finally {
        await run(mortal.close())
      }
    }
    throw new Error('It never ends')
  }
  expect(await untilItEnds()).toBe('empty')
  expect(await replicas()).toEqual(['1,2', '1,2', '1,2'])
  expect([...seen].filter((line) => line.startsWith(`1 ${RATE}=1000`)).length).toBeGreaterThan(1)
  expect([...seen]).toContain(`t ${LIST}=0:3,1:1,2147483646:3,0:1,1:2,1:3,2147483647:3`)
  expect(await run(settingsOf(client))).toEqual(before)
  expect(await brokers()).toEqual([1, 2, 3])

  await leaving.stop()
  expect(await decommission()).toBe('unregistered')
  expect(await brokers()).toEqual([1, 2])
})

it('unregisters a dead broker first, and then moves all that has landed on it', async () => {
  const { first, leaving, client, connect, decommission, replicas, brokers } = await start()
  await first.create('t', [3, 1])
  leaving.kill()
  await first.pass(5_000)
  const watched = connect()
  watched.before = async (request) => {
    if (request === 'UnregisterBrokerRequest')
      await createTopic(client, { name: 'late', assignments: [[1, LEAVING]] })
    if (request === 'AlterPartitionReassignmentsRequest') throw new Killed()
  }
  await expect(decommission({}, watched)).rejects.toThrow(Killed)
  expect(await brokers()).toEqual([1, 2])
  expect(await decommission()).toBe('unregistered')
  expect(await replicas()).toEqual(['1,2', '1,2'])
})

it('refuses what cannot work before it changes anything', async () => {
  const { nodes, first, leaving, client, run, decommission } = await start()
  await first.create('__consumer_offsets', [1, 2, 3])
  await expect(decommission()).rejects.toThrow(
    '2 brokers would remain, too few for the replicas of __consumer_offsets',
  )
  await first.delete('__consumer_offsets')
  await first.create('alone', [3])
  await first.create('t', [2])
  const cut = cutOff(leaving, nodes[1])
  await run(alterReassignments(client, [{ topic: 't', partition: 0, replicas: [3] }]))
  await expect(decommission()).rejects.toThrow('a reassignment is bringing it t-0')
  const { logDirs } = await run(describeLeavingBroker(client, LEAVING, false))
  expect(logDirs.get(LEAVING)).toMatchObject([{ isCordoned: false }])
  await leaving.stop()
  cut.end()
  await expect(decommission()).rejects.toThrow('no leader to copy from for alone-0')
})

it('can be interrupted and cancelled, and says what else needs care', async () => {
  const { nodes, first, leaving, client, run, decommission, replicas, lines } = await start({
    'default.replication.factor': '3',
  })
  await first.create('t', [3], [3])
  const before = await run(withOperatorsThrottles(client))
  const cut = cutOff(leaving, nodes[1])
  const stop = new AbortController()
  first.io.clock.after(1_500, () => stop.abort())
  expect(await decommission({ throttle: 5_000, signal: stop.signal })).toBe('interrupted')
  expect(lines.at(-1)).toContain('moving 2, at most 4.9 KiB/s')
  expect(await run(settingsOf(client))).toContain(`1 ${RATE}=5000`)

  expect(await run(cancelDecommission(client, LEAVING, () => {}))).toBe(1)
  cut.end()
  expect(await run(listReassignments(client))).toEqual([])
  expect((await replicas()).sort()).toEqual(['1', '3'])
  expect(await run(settingsOf(client))).toEqual(before)

  const { isVoter, warnings } = await run(
    adviceOn(client, await run(describeLeavingBroker(client, 1, false))),
  )
  expect(isVoter).toBe(true)
  expect(warnings.join()).toMatch(/remove-voter 1.*default.replication.factor is 3/)

  first.io.clock.after(5_000, () => leaving.kill())
  expect(await decommission({ stopWaitMs: Infinity })).toBe('unregistered')
  expect(lines.at(-1)).toBe('broker 3 is empty; waiting until it is stopped')
})

it('refuses to give up a rack for a broker that is down, until that is unregistered', async () => {
  const { first, client, run } = await start()
  await first.create('t', [1, 2, 3])
  const real = await run(describeLeavingBroker(client, LEAVING, false))
  const dirs = real.logDirs.get(1) ?? []
  const inRack = (id: number, rack: string) => ({ ...present(real.broker, 'It is up'), id, rack })
  const up = [inRack(1, 'a'), inRack(2, 'b'), inRack(4, 'a')]
  const found = {
    ...real,
    broker: inRack(3, 'c'),
    logDirs: new Map(up.map(({ id }) => [id, dirs])),
  }
  const withDown = (rack: string) => [...up, { ...inRack(5, rack), isFenced: true }]

  const refusal = /broker 5 is down, and without it t-0 would span fewer racks.*unregister 5/
  expect(() => nextSteps({ ...found, others: withDown('c') })).toThrow(refusal)
  expect(() => nextSteps({ ...found, broker: undefined, others: withDown('c') })).toThrow(refusal)
  for (const others of [up, withDown('a')])
    expect(nextSteps({ ...found, others }).moves).toMatchObject([{ replicas: [1, 2, 4] }])
})

it("leaves somebody else's move alone, with its throttle", async () => {
  const { nodes, first, leaving, client, run } = await start()
  await first.create('t', [3])
  const cut = cutOff(leaving, nodes[1])
  const t0 = { topic: 't', partition: 0 }
  await run(alterReassignments(client, [{ ...t0, replicas: [2] }]))
  await expect(run(cancelDecommission(client, LEAVING, () => {}))).rejects.toThrow('not cordoned')
  expect(await run(listReassignments(client))).toHaveLength(1)

  const ours = [{ topic: 't', partition: 1, sources: [1], targets: [2] }]
  await run(holdThrottle(client, 8, ours, 5_000))
  await run(holdThrottle(client, 9, ours, 5_000))
  await run(setThrottle(client, [{ ...t0, sources: [3], targets: [2] }], 6_000))
  // Broker 1 takes no part in the move.
  await run(throttleReassignments(client, 7_000))
  expect(await run(heldRate(client, 9))).toBe(7_000)
  const rates = async (): Promise<string[]> =>
    (await run(settingsOf(client))).filter((line) => line.includes(` ${RATE}=`))
  expect(await rates()).toEqual([1, 2, 3].map((id) => `${id} ${RATE}=7000`))

  expect(await run(endThrottle(client, 8))).toEqual([])
  expect(await run(endThrottle(client, 9))).toEqual([2])
  expect(await rates()).toEqual([`2 ${RATE}=7000`, `3 ${RATE}=7000`])
  await run(alterReassignments(client, [{ ...t0, replicas: null }]))
  cut.end()
  expect(await run(endThrottle(client, 9))).toEqual([])
  expect(await rates()).toEqual([`3 ${RATE}=7000`])
})

it('does not give up at once when a broker goes down after the run has begun', async () => {
  const { nodes, first, client, connect, run, decommission, replicas, lines } = await start()
  await first.create('t', [3, 1])
  const stop = new AbortController()
  const watched = connect()
  let isDown = false
  watched.before = async () => {
    if (isDown || lines.length === 0) return
    isDown = true
    nodes[1].kill()
    await client.sleep(5_000)
    first.io.clock.after(3_000, () => stop.abort())
  }
  expect(await decommission({ signal: stop.signal }, watched)).toBe('interrupted')
  expect(lines.filter((line) => line.startsWith('waiting for this to pass'))).toHaveLength(1)

  // A plan that names its log dirs does not wait for it.
  const beganMs = client.nowMs()
  await run(logDirsOf(client, [2], [], () => {}))
  const wanted = [{ topic: 't', partition: 0, broker: 2, logDir: '/a' }]
  expect(await run(moveToLogDirs(client, wanted))).toMatchObject([
    { errorCode: errorCodes.BROKER_NOT_AVAILABLE },
  ])
  expect(client.nowMs() - beganMs).toBeLessThan(client.timeoutMs / 2)

  await nodes[1].start()
  expect(await decommission()).toBe('empty')
  expect(await replicas()).toEqual(['1,2'])
})
