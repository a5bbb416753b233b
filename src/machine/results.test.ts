import { types } from 'node:util'
import { runInNewContext } from 'node:vm'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Constants } from './constants.ts'
import { copyResult, isObject } from './encoding/copy-result.ts'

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
    [Array.from({ length: 200 }, () => ({ list: [] }))],
  ]
  const property = fc.property(fc.anything(kinds), (result) => {
    const copy = copyResult(result)
    expect(copy).toEqual(result)
    expect(sharesObject(copy, result)).toBe(false)
  })
  await fc.assert(property, { examples, seed: 1 })
})

test('a result is copied with a cycle, at any depth, and from another realm', () => {
  const first = runInNewContext('({})') as { next?: object }
  let last = first
  for (let count = 1; count < 20_000; count++) last = last.next = {}
  last.next = first
  const copy = copyResult(first)
  expect([objectsOf(copy).size, sharesObject(copy, first)]).toEqual([20_000, false])
})

test('a result that cannot be copied stays as it is', () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  new Constants().learn(proxy, {})
  expect(copyResult(proxy) === proxy).toBe(true)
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

test('an instance stays as it is if a copy would not work, or if it can share nothing', () => {
  const hidden = new WeakMap<object, number>()
  class Private {
    readonly list = []
    readonly #cents = 1
    get cents() {
      return this.#cents
    }
  }
  class Heir extends Private {}
  class Compiled {
    readonly list = []
    constructor() {
      hidden.set(this, 1)
    }
  }
  class Status {
    readonly name = 'paid'
  }
  const builtIns = [new URL('a:b'), /a/, new DOMException('a'), new Error('a')]
  const frozen = Object.freeze(new Status())
  for (const it of [new Private(), new Heir(), new Compiled(), frozen, ...builtIns])
    expect(copyResult(it, undefined, true)).toBe(it)
  const status = new Status()
  expect(copyResult(status)).toBe(status)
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

test.for([
  [
    "esbuild's minifier",
    `const w=new WeakMap,a=(o,m,v)=>m.set(o,v),g=(o,m)=>m.get(o).valueOf();
    new class{constructor(){this.list=[];a(this,w,7)}get cents(){return g(this,w)}}`,
  ],
  [
    'TypeScript, for a private method',
    `const _instances = new WeakSet()
    new class {
      constructor() { _instances.add(this); this.list = [] }
      get cents() { return _instances.has(this) ? 7 : 0 }
    }`,
  ],
] as const)('a result keeps the private members that %s has replaced', ([, source]) => {
  expect((copyResult(runInNewContext(source)) as { cents: number }).cents).toBe(7)
})

test.for([
  `class { list = []; /* this.#list */ link = 'help.#top' }`,
  `class { list = []; plus(a) { return add(this, a) } minus(a) { return sub(this, a) } }`,
  `class{constructor(){this.list=[]}a(e){return f(this,e)}b(e){return f(this,e)}}`,
])('an instance of %s is copied', (source) => {
  const instance = runInNewContext(`new ${source}`) as object
  expect(sharesObject(copyResult(instance), instance)).toBe(false)
})
