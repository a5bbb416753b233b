import { describe, expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import type { Connection } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine, SimProcess } from '#foundation/simulated'
import { applyRecords, emptyImage, metadataRecord } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { BrokerWatch } from './broker-watch.ts'

const PORT = 9092
const IDLE_MS_MAX = 9_000
const SESSION_MS = 6_000

interface Setup {
  readonly world: World
  readonly machine: Machine
  readonly controller: Machine
  readonly broker: SimProcess
  /** What was told of refusing ports. */
  readonly refused: Array<readonly [id: number, epoch: number, hasWorked: boolean]>
  readonly watch: BrokerWatch
}

/** A controller that watches broker 2, whose epoch is 7. */
async function watching(): Promise<Setup> {
  const world = new World({ seed: 1 })
  const machine = world.machine('b')
  const controller = world.machine('a')
  const broker = machine.process('broker')
  await world.settle(broker.io.network.listen({ host: '0.0.0.0', port: PORT }, accept))
  const refused: Setup['refused'] = []
  const watch = new BrokerWatch({
    ...controller.process('controller').io,
    nodeId: 1,
    listenerName: 'PLAINTEXT',
    idleMsMax: IDLE_MS_MAX,
    sessionMs: SESSION_MS,
    onRefused: ({ id, epoch }, hasWorked) => refused.push([id, epoch, hasWorked]),
  })
  watch.update(imageOf({ fenced: false }))
  await world.run({ forMs: 100 })
  return { world, machine, controller, broker, refused, watch }
}

function accept(connection: {
  onData(handler: () => void): void
  onClose(handler: () => void): void
}): void {
  connection.onData(() => {})
  connection.onClose(() => {})
}

function imageOf({ fenced }: { fenced: boolean }, securityProtocol = 0): MetadataImage {
  const registration = metadataRecord('registerBroker', {
    brokerId: 2,
    incarnationId: ZERO_UUID,
    features: [],
    rack: null,
    brokerEpoch: 7,
    fenced,
    endPoints: [{ name: 'PLAINTEXT', host: 'b', port: PORT, securityProtocol }],
  })
  return applyRecords(emptyImage, [registration])
}

describe('BrokerWatch', () => {
  test('stays silent on a secured listener, leaves before its deadline, and still sees a crash', async () => {
    const { world, machine, broker, refused, watch } = await watching()
    watch.update(imageOf({ fenced: true }))
    broker.kill()
    const secured = machine.process('secured')
    const complaints: string[] = []
    const listen = (connection: Connection): void => {
      const deadline = secured.io.clock.after(10_000, () => complaints.push('too late'))
      connection.onData(() => complaints.push('not TLS'))
      connection.onClose(() => {
        deadline.cancel()
        if (watch.isLost(2)) complaints.push('taken for lost')
      })
    }
    await world.settle(secured.io.network.listen({ host: '0.0.0.0', port: PORT }, listen))
    watch.update(imageOf({ fenced: false }, 1))
    await world.run({ forMs: 61_000 })
    expect(complaints).toEqual([])
    secured.kill()
    await world.run({ forMs: 100 })
    expect(refused).toEqual([[2, 7, true]])
    watch.close()
  })

  test('sends a request before the connection is closed as idle', async () => {
    const { world, machine, broker, watch } = await watching()
    broker.kill()
    let heardMs = world.nowMs
    let longestMs = 0
    const listen = (connection: { onData(handler: () => void): void }): void => {
      heardMs = world.nowMs
      connection.onData(() => {
        longestMs = Math.max(longestMs, world.nowMs - heardMs)
        heardMs = world.nowMs
      })
    }
    const next = machine.process('next')
    await world.settle(next.io.network.listen({ host: '0.0.0.0', port: PORT }, listen))
    await world.run({ forMs: 10 * IDLE_MS_MAX })
    expect(longestMs).toBeGreaterThan(0)
    expect(Math.max(longestMs, world.nowMs - heardMs)).toBeLessThan(IDLE_MS_MAX / 2)
    watch.close()
  })

  test('says soon that the port of a killed process refuses', async () => {
    const { world, broker, refused } = await watching()
    broker.kill()
    await world.run({ forMs: 200 })
    expect(refused[0]).toEqual([2, 7, true])
  })

  test('is not misled by a port that still accepts while its process exits', async () => {
    const { world, machine, broker, watch, refused } = await watching()
    broker.kill()
    const rest = machine.process('rest')
    const reset = (connection: { destroy(): void }): void => connection.destroy()
    await world.settle(rest.io.network.listen({ host: '0.0.0.0', port: PORT }, reset))
    for (let i = 0; i < 20; i++) {
      await world.run({ forMs: 1 })
      expect(watch.isLost(2)).toBe(true)
    }
    rest.kill()
    await world.run({ forMs: 20 })
    expect(refused[0]).toEqual([2, 7, true])
  })

  test('does not report a broker as dead that only has too many connections', async () => {
    const { world, machine, broker, watch, refused } = await watching()
    broker.kill()
    const full = machine.process('full')
    let count = 0
    const reset = (connection: { destroy(): void }): void => {
      count += 1
      connection.destroy()
    }
    await world.settle(full.io.network.listen({ host: '0.0.0.0', port: PORT }, reset))
    await world.run({ forMs: 2_000 })
    expect(watch.isLost(2)).toBe(false)
    expect(refused).toEqual([])
    count = 0
    await world.run({ forMs: 10_000 })
    expect(count).toBeLessThan(25)
  })

  test('does not report a paused process as dead', async () => {
    const { world, broker, refused } = await watching()
    broker.freeze()
    await world.run({ forMs: 60_000 })
    broker.thaw()
    await world.run({ forMs: 1_000 })
    expect(refused).toEqual([])
  })

  test('does not report an unreachable machine as dead', async () => {
    const { world, refused, machine, controller } = await watching()
    world.network.partition([machine], [controller])
    await world.run({ forMs: 60_000 })
    expect(refused).toEqual([])
  })

  test('stops watching once the broker is fenced, or this node stops', async () => {
    for (const end of [
      ({ watch }: Setup) => watch.update(imageOf({ fenced: true })),
      ({ watch }: Setup) => watch.close(),
    ]) {
      const setup = await watching()
      end(setup)
      setup.broker.kill()
      await setup.world.run({ forMs: 5_000 })
      expect(setup.refused).toEqual([])
    }
  })

  test('counts a broker as lost from the broken connection until it is back', async () => {
    const { world, machine, broker, watch } = await watching()
    expect(watch.isLost(2)).toBe(false)
    broker.kill()
    await world.run({ forMs: 50 })
    expect(watch.isLost(2)).toBe(true)
    const { network } = machine.process('again').io
    await world.settle(network.listen({ host: '0.0.0.0', port: PORT }, accept))
    await world.run({ forMs: 1_000 })
    expect(watch.isLost(2)).toBe(false)
  })

  test('does not count an unreachable broker as lost', async () => {
    const { world, machine, controller, watch } = await watching()
    world.network.partition([machine], [controller])
    await world.run({ forMs: 60_000 })
    expect(watch.isLost(2)).toBe(false)
  })

  test('tells a port that has never answered from one that refuses now', async () => {
    const { world, machine, broker, refused, watch } = await watching()
    watch.update(imageOf({ fenced: true }))
    world.network.refuse(machine, PORT, true)
    refused.length = 0
    // It is unfenced again: a heartbeat has come from the same process.
    watch.update(imageOf({ fenced: false }))
    await world.run({ forMs: 5_000 })
    expect(broker.isDead).toBe(false)
    expect(refused.length).toBeGreaterThan(1)
    expect(new Set(refused.map(([, , hasWorked]) => hasWorked))).toEqual(new Set([false]))
    expect(watch.isLost(2)).toBe(false)
  })

  test('counts a broker as lost for at most one session, and then trusts the metadata', async () => {
    const { world, broker, watch } = await watching()
    broker.kill()
    await world.run({ forMs: SESSION_MS - 1_000 })
    expect(watch.isLost(2)).toBe(true)
    await world.run({ forMs: 2_000 })
    expect(watch.isLost(2)).toBe(false)
  })

  test('tells a controller that becomes active of the ports that refused before', async () => {
    const { world, broker, refused, watch } = await watching()
    broker.kill()
    await world.run({ forMs: 50 })
    refused.length = 0
    watch.repeatRefusals()
    expect(refused).toEqual([[2, 7, true]])
  })
})
