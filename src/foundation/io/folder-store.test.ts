import { describe, expect, it, vi } from 'vitest'
import { World } from '#foundation/simulated'
import { seeds } from '../../../test/harness/depth.ts'
import { unflushed } from '../simulated/disk/unflushed.fixture.ts'
import { folderStore } from './folder-store.ts'

const BYTES = Buffer.alloc(20_000, 'object')
const DAY_MS = 24 * 3_600_000

async function mounted(seed = 1) {
  const world = new World({ seed })
  const machine = world.machine('a')
  let count = 0
  const open = () => {
    const { disk, entropy, clock } = machine.process(`p${count++}`).io
    return { disk, clock, store: folderStore(disk, entropy, '/mnt') }
  }
  const first = open()
  first.disk.makeDirectory('/mnt')
  await world.settle(first.disk.syncDirectory('/'))
  return { world, machine, open, ...first }
}

describe('a folder store', () => {
  it('keeps what it confirmed over a power cut, and shows no half object', async () => {
    for (const seed of seeds(10, 40, 160)) {
      const { world, machine, open, store } = await mounted(seed)
      await world.settle(store.put('a/old', [BYTES]))
      await world.settle(store.put('a/packs/1', [BYTES]))
      await world.settle(store.delete('a/old'))
      let isConfirmed = false
      store.put('a/packs/2', [BYTES]).then(
        () => (isConfirmed = true),
        () => {},
      )
      await world.run({ forMs: (1 + (seed % 40)) / 4 })
      machine.powerCut(seed % 2 === 0 ? 0 : 0.5)
      machine.powerOn()
      const after = open().store
      const keys = (await world.settle(after.list('a/packs/'))).objects.map(({ key }) => key)
      const wanted = ['a/packs/1', 'a/packs/2']
      expect(keys).toEqual(isConfirmed ? wanted : wanted.slice(0, Math.max(1, keys.length)))
      for (const key of keys) expect((await world.settle(after.get(key)))?.equals(BYTES)).toBe(true)
      expect(await world.settle(after.get('a/old'))).toBeNull()
    }
  })

  it('has flushed the folders that it has made for an object', async () => {
    const { world, machine, store } = await mounted()
    await world.settle(store.put('a/1', [BYTES]))
    expect(unflushed(machine.volume)).toEqual([])
  })

  it('asks the file system nothing on the event loop, where a mount that hangs would stop it', async () => {
    const { world, disk, store } = await mounted()
    const calls = (['stat', 'exists', 'list'] as const).map((name) => vi.spyOn(disk, name))
    for (const key of ['a/1', 'a/2']) await world.settle(store.put(key, [BYTES]))
    for (const key of ['a/1', 'a/gone']) await world.settle(store.get(key))
    for (const folder of ['a/', 'gone/']) await world.settle(store.list(folder))
    await world.settle(store.folders())
    await world.settle(store.delete('a/1'))
    expect(calls.flatMap(({ mock }) => mock.calls)).toEqual([])
  })

  it('writes nothing into an unmounted folder', async () => {
    const { world, disk, store } = await mounted()
    await world.settle(store.put('a/first', []))
    await world.settle(store.put('a/packs/1', []))
    disk.removeTree('/mnt/a')
    await expect(world.settle(store.put('a/packs/2', []))).rejects.toThrow(/is it mounted/)
    expect(disk.list('/mnt')).toEqual([])
  })

  it('leaves no file behind when a flush fails', async () => {
    const { world, machine, disk, store } = await mounted()
    machine.volume.inject({ operations: ['sync'], nth: 1, effect: { kind: 'fail', code: 'IO' } })
    const failed = world.settle(store.put('a/1', [BYTES]))
    await expect(failed).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    expect(disk.list('/mnt/a')).toEqual([])
  })

  it("removes a dead writer's temporary file, but not a young one, nor an old object", async () => {
    const { world, machine, disk, store } = await mounted()
    disk.makeDirectory('/mnt/a')
    for (const name of ['old', 'old~0123456789abcdef']) disk.writeFile(`/mnt/a/${name}`, BYTES)
    machine.jumpWall(2 * DAY_MS)
    disk.writeFile('/mnt/a/young~0123456789abcdef', BYTES)
    await world.settle(store.put('a/new', []))
    const names = disk.list('/mnt/a').map(({ name }) => name)
    expect(names.sort()).toEqual(['new', 'old', 'young~0123456789abcdef'])
    expect((await world.settle(store.list('a/'))).objects).toHaveLength(2)
  })
})
