import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { Fifo } from './fifo.ts'

it('behaves like an array while it grows, wraps and shrinks', async () => {
  const step = fc.tuple(fc.constantFrom('push', 'push', 'shift', 'shift', 'removeFrom'), fc.nat(90))
  await fc.assert(
    fc.property(fc.array(step), (steps) => {
      const fifo = new Fifo<number>()
      const model: number[] = []
      let next = 0
      for (const [kind, count] of steps) {
        if (kind === 'removeFrom') expect(fifo.removeFrom(count)).toEqual(model.splice(count))
        for (let done = 0; done < count; done++) {
          if (kind === 'shift') expect(fifo.shift()).toBe(model.shift())
          if (kind !== 'push') continue
          fifo.push(next)
          model.push(next++)
        }
        expect(fifo.toArray()).toEqual(model)
        expect([fifo.length, fifo.first, fifo.last]).toEqual([model.length, model[0], model.at(-1)])
      }
    }),
  )
})
