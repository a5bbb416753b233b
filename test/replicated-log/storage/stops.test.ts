import { expect, test } from 'vitest'
import { LogWorld } from '../log-world.fixture.ts'
import { sync } from '../../../src/libraries/replicated-log/partition/sync.ts'
import { openStorage } from '../../../src/libraries/replicated-log/storage/open.ts'

const stopAt = (offset: number) => ({ offset, code: 'FAILED', message: 'a bug', atMs: 0 })

test(
  'a stop that many calls read at once counts once, so there is room for the next',
  LogWorld.with(1, async (world) => {
    const open = () => openStorage(world.client(), 'log', {})
    await (await open()).stops.add(stopAt(1))
    const { stops, manifests } = await open()
    await sync(manifests)
    const found = await Promise.all(Array.from({ length: 32 }, () => stops.newest(true)))
    expect(found).toEqual(found.map(() => stopAt(1)))
    await stops.add(stopAt(2))
    expect(await stops.newest()).toEqual(stopAt(2))
  }),
)
