import { types } from 'node:util'
import { runInNewContext } from 'node:vm'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Constants } from './constants.ts'
import { copyResult, isObject, Uncopied } from './encoding/copy-result.ts'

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

test('a copied result equals the original, and shares no object with it', async () => {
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
    [[new URL('a:b'), /a/g, new ArrayBuffer(1)]],
    [Array.from({ length: 200 }, () => ({ list: [] }))],
  ]
  const property = fc.property(fc.anything(kinds), (result) => {
    const copy = copyResult(result)
    expect(copy).toEqual(result)
    expect(sharesObject(copy, result)).toBe(false)
  })
  await fc.assert(property, { examples, seed: 1 })
})

test(
  'a result is copied with a cycle, at any depth, and from another realm',
  { tags: 'ci' },
  () => {
    const first = runInNewContext('({})') as { next?: object }
    let last = first
    for (let count = 1; count < 20_000; count++) last = last.next = {}
    last.next = first
    const copy = copyResult(first)
    expect([objectsOf(copy).size, sharesObject(copy, first)]).toEqual([20_000, false])
  },
)

test('a result whose proxy throws is reported as not copied', () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  new Constants().learn(proxy, {})
  const { result, cause } = copyResult(proxy) as Uncopied
  expect([result === proxy, cause instanceof TypeError]).toEqual([true, true])
})

test('a copied Error keeps its class, message and stack, and shares nothing with the state', () => {
  class Refusal extends RangeError {}
  const account = { cents: 5 }
  const error = new Refusal('too little', { cause: account })
  const constants = new Constants()
  constants.learn(error, { account })
  const copy = copyResult(error, constants.known) as Refusal
  account.cents = 0
  expect([copy instanceof Refusal, types.isNativeError(copy)]).toEqual([true, true])
  expect([copy.message, copy.stack, copy.cause]).toEqual(['too little', error.stack, { cents: 5 }])
})

test('a copied Error has the values of getters that read private fields', () => {
  class Refusal extends Error {
    readonly #code = 402
    get code() {
      return this.#code
    }
  }
  const errors = [new Refusal('a'), new DOMException('b', 'AbortError')] as const
  const copies = copyResult(errors) as typeof errors
  expect(sharesObject(copies, errors)).toBe(false)
  expect(copies.map(({ name, message, code }) => [name, message, code])).toEqual([
    ['Error', 'a', 402],
    ['AbortError', 'b', 20],
  ])
})

test('an instance without methods is copied with its class, also the fields under symbols', () => {
  const key = Symbol('key')
  class Entity {
    id = 1
  }
  class Account extends Entity {
    [key] = { [key]: { cents: 5 } }
  }
  const account = new Account()
  const copy = copyResult(account) as Account
  expect(copy).toStrictEqual(account)
  expect(copy[key][key]).not.toBe(account[key][key])
})

test.for([
  'new class Money { #cents = 1; get cents() { return this.#cents } }',
  'new class Money extends class { #cents = 1; cents() { return this.#cents } } { list = [] }',
  'new class Money { #cents = 1; cents = () => this.#cents }',
  'const w = new WeakMap(); new class Money { constructor() { w.set(this, 1) } cents() { return w.get(this) } }',
  'Object.freeze(new class Money { list = []; add() {} })',
  'new class Money extends Map {}',
  'new WeakMap()',
  'Promise.resolve()',
])('%s is reported as not copied each time, and the rest of the result is copied', (source) => {
  const constants = new Constants()
  for (let count = 0; count < 3; count++) {
    const result = { list: [count], found: new Set([runInNewContext(source) as object]) }
    constants.learn(result, { list: result.list })
    const uncopied = copyResult(result, constants.known) as Uncopied
    expect(uncopied.reason).toMatch(/an instance of (Money|WeakMap|Promise),/)
    expect((uncopied.result as typeof result).list).not.toBe(result.list)
  }
  expect(copyResult({})).not.toBeInstanceOf(Uncopied)
})

test('frozen instances, static members, Temporal values and a list of errors keep their identity', () => {
  class Status {
    static readonly PAID = new Status()
    readonly #name = 'paid'
    toString() {
      return this.#name
    }
  }
  const frozen = Object.freeze(new Status())
  for (const it of [Status.PAID, frozen, Temporal.Instant.fromEpochMilliseconds(0)])
    expect(copyResult(it)).toBe(it)
  const errors = Array.from({ length: 20 }, (_, index) => new Error(`refusal ${index}`))
  const constants = new Constants()
  for (const it of [{ status: frozen }, ...errors]) {
    constants.learn(it, {})
    expect(copyResult(it, constants.known)).toBe(it)
  }
})

test('a frozen result is copied only if a part of it can change', () => {
  const refused = Object.freeze({ reasons: Object.freeze(['late']) })
  expect(copyResult(refused)).toBe(refused)
  for (const part of [{}, Object.freeze(new Map())])
    expect(sharesObject(copyResult(Object.freeze({ part })), part)).toBe(false)
})

test('constants are found after many other results, with few passes over the state', () => {
  const constants = new Constants()
  const account = { cents: 0 }
  let passCount = 0
  const state = {
    get accounts() {
      passCount += 1
      return new Map([['ann', { account, state }]])
    },
  }
  const take = (result: object): unknown => {
    constants.learn(result, state)
    return copyResult(result, constants.known)
  }
  for (; account.cents < 1000; account.cents++) {
    expect(sharesObject(take({ isPaid: true, status: 'paid', account }), account)).toBe(false)
    take({ status: 'paid', id: account.cents })
  }
  expect(passCount).toBeLessThan(20)
  const refusals = [{}, {}, [], { status: 'refused', id: 0 }, { error: { codes: [402] } }]
  for (const refusal of [...refusals, ...refusals]) expect(take(refusal)).toBe(refusal)
  const late = { reason: 'late' }
  const nested = take({ isPaid: false, status: late, account }) as Record<string, unknown>
  expect([nested['status'] === late, nested['account'] === account]).toEqual([true, false])
})
