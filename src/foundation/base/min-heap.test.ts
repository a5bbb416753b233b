import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { MinHeap } from './min-heap.ts'

it('returns items in the order of a sorted array', async () => {
  // A number is pushed, and null pops.
  const steps = fc.array(fc.option(fc.nat(30), { freq: 3 }), { size: 'medium' })
  await fc.assert(
    fc.property(steps, (all) => {
      const heap = new MinHeap<number>((a, b) => a - b)
      let model: number[] = []
      for (const step of [...all, ...all.map(() => null)]) {
        if (step === null) expect(heap.pop()).toBe(model.shift())
        else {
          heap.push(step)
          model = [...model, step].toSorted((a, b) => a - b)
        }
        expect(heap.peek()).toBe(model[0])
      }
    }),
  )
})
