import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { flatten } from './flatten.ts'

type Chunks = { id: number; isValid: boolean }[][]

async function* each(chunks: Chunks) {
  yield* chunks
}

async function* model(chunks: Chunks): AsyncGenerator<object, void, undefined> {
  for (const chunk of chunks) {
    for (const item of chunk) {
      if (!item.isValid) break
      yield item
    }
  }
}

test('flatten answers any sequence of calls like a plain generator, also calls that overlap', () => {
  const item = fc.nat().map((id) => ({ id, isValid: id % 8 !== 7 }))
  const step = fc.constantFrom('next', 'next', 'next', 'wait', 'wait', 'return', 'throw')
  return fc.assert(
    fc.property(fc.array(fc.array(item)), fc.array(step), async (chunks, steps) => {
      const play = async (generator: AsyncGenerator<object, void, undefined>) => {
        const results: Promise<unknown>[] = []
        for (const name of ['next', 'wait', ...steps] as const) {
          if (name === 'wait') await Promise.all(results)
          else results.push(generator[name](undefined).catch(() => 'thrown'))
        }
        return Promise.all(results)
      }
      expect(await play(flatten(each(chunks), (it) => it.isValid))).toEqual(
        await play(model(chunks)),
      )
    }),
  )
})
