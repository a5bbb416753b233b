import { expect, test } from 'vitest'
import { configResourceTypes } from '#kafka/metadata'
import { inScene } from './scene.fixture.ts'
import type { Scene } from './scene.fixture.ts'

const RATE = 'max.connection.creation.rate'
const THROTTLED = 'highwater_connections_throttled_total'

/** Opens `count` connections at once. */
async function burst(scene: Scene, listener: 'USERS' | 'PLAINTEXT', count: number) {
  const all = Promise.allSettled(Array.from({ length: count }, () => scene.admin(1, listener)))
  const seconds = await scene.seconds(() => all)
  const served = (await all).flatMap((it) => (it.status === 'fulfilled' ? [it.value] : []))
  for (const connection of served) connection.close()
  return { served: served.length, seconds }
}

test(
  'an address above its rate is closed after a delay, and its slots are freed',
  inScene(
    async (scene) => {
      await scene.setQuota({ ip: null }, 'connection_creation_rate', 1)
      for (const closed of [5, 10]) {
        expect(await burst(scene, 'USERS', 15)).toEqual({ served: 10, seconds: 1 })
        expect(scene.metric(THROTTLED, { outcome: 'closed' })).toBe(closed)
        await scene.sleep(10_000)
      }
      expect(scene.log.join()).toContain('see connection_creation_rate')
    },
    { 'max.connections.per.ip': '15' },
  ),
)

test(
  "the broker's rate delays clients, but not the inter-broker listener",
  inScene(
    async (scene) => {
      expect(await burst(scene, 'USERS', 10)).toEqual({ served: 10, seconds: 4 })
      expect(await burst(scene, 'PLAINTEXT', 10)).toEqual({ served: 10, seconds: 0 })
      expect(scene.metric(THROTTLED, { outcome: 'delayed' })).toBe(8)
    },
    { [RATE]: '2', 'quota.window.num': '2' },
  ),
)

test(
  "a listener's rate can be set while the node runs, and its queue has a limit",
  inScene(async (scene) => {
    const configs = [{ name: `listener.name.plaintext.${RATE}`, configOperation: 0, value: '1' }]
    await scene.change('IncrementalAlterConfigs', {
      resourceType: configResourceTypes.BROKER,
      resourceName: '1',
      configs,
    })
    const { served, seconds } = await burst(scene, 'PLAINTEXT', 30)
    expect([20, 21]).toContain(served)
    expect(seconds).toBe(served - 10)
    expect(await burst(scene, 'USERS', 30)).toEqual({ served: 30, seconds: 0 })
  }),
)
