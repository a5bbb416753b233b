import { expect, onTestFinished, test, vi } from 'vitest'
import { inWorld } from './queue-world.fixture.ts'

test.for(['this', 'another'])(
  'get warns once that it does not know an id that add has generated in %s program',
  (where) => {
    const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => emitWarning.mockRestore())
    return inWorld(async (world) => {
      const queue = await world.open('q')
      const adder = where === 'this' ? queue : await world.open('q')
      const lookalike = await adder.add('', { id: `${'a'.repeat(22)}.1` })
      expect(await queue.get(lookalike)).toMatchObject({ state: 'waiting' })
      for (const id of ['unknown', 'order-1@2']) expect(await queue.get(id)).toBeNull()
      expect(emitWarning).not.toHaveBeenCalled()
      for (const _ of [1, 2]) expect(await queue.get(await adder.add(''))).toBeNull()
      expect(emitWarning.mock.calls).toEqual([
        [
          expect.stringContaining('add(value, { id })'),
          { type: 'QueueWarning', code: 'GENERATED_ID' },
        ],
      ])
    })()
  },
)
