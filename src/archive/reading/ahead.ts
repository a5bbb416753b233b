/** Calls `start` for up to `count` items ahead of the consumer, and yields the results in order. */
export async function* ahead<T, R>(
  items: Iterable<T>,
  count: number,
  start: (item: T) => Promise<R>,
): AsyncGenerator<R> {
  const started: Array<Promise<R>> = []
  for (const item of items) {
    const result = start(item)
    // The consumer meets a failure in its turn, or has left by then.
    result.catch(() => {})
    started.push(result)
    if (started.length > count) yield await (started.shift() as Promise<R>)
  }
  while (started.length > 0) yield await (started.shift() as Promise<R>)
}
