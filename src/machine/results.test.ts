import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { defineMachine } from './define.ts'
import { copyResult, isObject } from './encoding/copy-result.ts'
import { ResultCheck } from './result-check.ts'

function objectsOf(root: unknown): Set<unknown> {
  const found = new Set([root].filter(isObject))
  for (const it of found) {
    const children: unknown[] = Symbol.iterator in it ? [...(it as [])] : Object.values(it)
    for (const child of children.filter(isObject)) found.add(child)
  }
  return found
}

function sharesObject(a: unknown, b: unknown): boolean {
  const ofA = objectsOf(a)
  return [...objectsOf(b)].some((it) => ofA.has(it))
}

test('a copied result equals the original, and shares no object with it', () => {
  const kinds = {
    withMap: true,
    withSet: true,
    withDate: true,
    withTypedArray: true,
    withNullPrototype: true,
  }
  const examples: Array<[unknown]> = [
    [JSON.parse('{"__proto__":{"a":1}}')],
    [Buffer.of(1)],
    [Array.from({ length: 200 }, () => ({ list: [] }))],
  ]
  const property = fc.property(fc.anything(kinds), (result) => {
    const copy = copyResult(result)
    expect(copy).toEqual(result)
    expect(sharesObject(copy, result)).toBe(false)
  })
  fc.assert(property, { examples, seed: 1 })
})

test('a result is copied with a cycle, at any depth, and from another realm', () => {
  const first = runInNewContext('({})') as { next?: object }
  let last = first
  for (let count = 1; count < 20_000; count++) last = last.next = {}
  last.next = first
  const copy = copyResult(first)
  expect([objectsOf(copy).size, sharesObject(copy, first)]).toEqual([20_000, false])
})

function checkWith(copyResults?: boolean) {
  const messages: string[] = []
  const definition = defineMachine('log', { initial: () => ({}), apply() {}, copyResults })
  return { messages, check: new ResultCheck(definition, (it) => messages.push(it.message)) }
}

test('a result that cannot be copied stays usable, and the warning says why it changed', () => {
  const { check, messages } = checkWith(true)
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  check.watch(copyResult(proxy))?.()
  const account = new (class Account {
    cents = 1
  })()
  const end = check.watch(copyResult({ account }))
  account.cents = 2
  end?.()
  expect(messages).toEqual([expect.stringContaining('no instance of a class')])
})

test('the check of results sees new entries, also after it has begun to sample', () => {
  const [list, table, map] = [[0], {} as Record<number, number>, new Map<number, number>()]
  for (const result of [list, table, map]) {
    const { check, messages } = checkWith()
    const checks = Array.from({ length: 20_000 }, () => check.watch({ cents: NaN })?.() ?? 0)
    expect(checks.filter(() => check.watch({ cents: 1 }) !== null).length).toBeLessThan(1_000)
    expect(messages).toEqual([])
    for (let count = 0; count < 100; count++) {
      const end = check.watch({ result })
      map.set(list.push(0), (table[list.length] = 0))
      end?.()
    }
    expect(messages).toHaveLength(1)
  }
})
