import { describe, expect, it } from 'vitest'
import { World } from '../core/world.ts'
import { SimStore } from './sim-store.ts'

function make() {
  const world = new World({ seed: 1 })
  const store = new SimStore(world.machine('store').process('store').io.clock)
  return { world, store }
}

describe('the simulated store', () => {
  it.each([
    [{ failChance: 1 }, [], []],
    [{ lostAnswerChance: 1 }, ['a'], ['a']],
    [{ lateEffectChance: 1 }, [], ['a']],
  ])('rejects with %j, and has the effect never, at once or later', async (faults, now, later) => {
    const { world, store } = make()
    store.faults = faults
    await expect(store.put('a', [])).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    expect(store.keys()).toEqual(now)
    await world.run({ forMs: 31_000 })
    expect(store.keys()).toEqual(later)
  })

  it('serves what a dead process has sent, but does not answer it', async () => {
    const { world, store } = make()
    const process = world.machine('node').process('node')
    const handle = store.handle(process.io.clock)
    store.intercept = () => process.kill()
    let answers = 0
    void handle.put('sent', []).then(() => answers++)
    await world.run({ forMs: 10 })
    void handle.put('unsent', []).then(() => answers++)
    await world.run({ forMs: 10 })
    expect([store.keys(), answers]).toEqual([['sent'], 0])
  })

  it('looks empty while it is unmounted', async () => {
    const { store } = make()
    await store.put('a/packs/1', [])
    store.condition = 'unmounted'
    expect(await store.list('a/packs/')).toEqual({ objects: [], next: null })
    await expect(store.put('a/packs/2', [])).rejects.toMatchObject({ code: 'NO_STORE' })
    await store.delete('a/packs/1')
    expect(store.keys()).toEqual(['a/packs/1'])
  })
})
