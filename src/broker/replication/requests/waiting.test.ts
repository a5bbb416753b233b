/** @module-tag ci */
import { setImmediate as nextTurn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test } from 'vitest'
import { ProduceWaiters } from './waiting.ts'

class Request {
  isWaiting = true
  readonly offsetEnd: number

  constructor(offsetEnd: number) {
    this.offsetEnd = offsetEnd
  }

  done(): void {
    expect.unreachable('a removed waiter is not called')
  }
}

function giveUp(list: ProduceWaiters, offsetEnds: readonly number[]): WeakRef<Request>[] {
  const requests = offsetEnds.map((offsetEnd) => new Request(offsetEnd))
  for (const request of requests) list.insert(request)
  for (const request of requests) list.remove(request)
  return requests.map((request) => new WeakRef(request))
}

async function collectGarbage(): Promise<void> {
  // A WeakRef keeps its target alive until the current turn of the event loop ends.
  await nextTurn()
  setFlagsFromString('--expose-gc')
  runInNewContext('gc()')
}

test('a stalled partition keeps no reference to a request that has stopped waiting', async () => {
  const list = new ProduceWaiters()
  const outcomes: string[] = []
  list.add(2, (outcome) => outcomes.push(outcome))
  const requests = giveUp(list, [1, 2, 2, 3])
  await collectGarbage()
  expect(requests.filter((request) => request.deref() !== undefined)).toEqual([])
  expect(list.count).toBe(1)
  list.advance(3)
  expect([outcomes, list.count]).toEqual([['committed'], 0])
})
