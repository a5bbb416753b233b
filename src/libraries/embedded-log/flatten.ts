/**
 * Turns an async generator of chunks into an iterator over the chunks' items. When an item is no
 * longer valid, the iterator skips the rest of that chunk.
 *
 * Resuming an async generator costs more than decoding a small record. So `next` takes an item from
 * the current chunk by itself, unless an earlier call is still running in the generator.
 */
export function flatten<T extends object>(
  chunks: AsyncIterable<readonly T[]>,
  isValid: (item: T) => boolean,
): AsyncGenerator<T, void, undefined> {
  let items: readonly T[] = []
  let index = 0
  let runningCalls = 0

  function take(): T | undefined {
    const item = items[index++]
    if (item !== undefined && isValid(item)) return item
    items = []
    return undefined
  }

  async function* generate(): AsyncGenerator<T, void, undefined> {
    try {
      for await (items of chunks) {
        index = 0
        for (let item = take(); item !== undefined; item = take()) yield item
      }
    } finally {
      items = []
    }
  }

  function counted<A extends unknown[], R>(call: (...args: A) => Promise<R>) {
    return (...args: A): Promise<R> => {
      runningCalls += 1
      return call(...args).finally(() => (runningCalls -= 1))
    }
  }

  const generator = generate()
  const resume = counted(generator.next.bind(generator))
  generator.return = counted(generator.return.bind(generator))
  generator.throw = counted(generator.throw.bind(generator))
  generator.next = () => {
    const value = runningCalls === 0 ? take() : undefined
    return value === undefined ? resume() : Promise.resolve({ value, done: false })
  }
  return generator
}
