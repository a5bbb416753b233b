import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { ADD_OPTIONS, checkOptions, QUEUE_OPTIONS, WORK_OPTIONS } from './arguments.ts'
import { QueueError } from './errors.ts'
import { layoutOf, findQueueNames } from './storage/layout.ts'

const RULES = { ...QUEUE_OPTIONS, ...ADD_OPTIONS, ...WORK_OPTIONS }
const login = { mechanism: 'PLAIN', username: 'alice', password: 'secret' }

function refusalOf(options: unknown): string | null {
  try {
    checkOptions('test', options, RULES)
    return null
  } catch (error) {
    expect(error).toBeInstanceOf(QueueError)
    return (error as QueueError).message
  }
}

it.each<[string, unknown[], unknown[]]>([
  ['brokers', ['a:1', ['a:1', 'b:2']], ['', [], [9092], 9092]],
  [
    'tls',
    [true, false, { ca: Buffer.from('x'), key: undefined }],
    ['true', { CA: 'x' }, { ca: 1 }],
  ],
  ['sasl', [login], [{ ...login, password: '' }, { ...login, token: 'secret' }, 'secret']],
  ['properties', [{ 'ssl.ca.pem': 'x' }], [{ acks: '0' }, { 'ssl.ca.pem': 1 }]],
  [
    'codec',
    [
      new (class {
        encode = String
        decode = String
      })(),
    ],
    [JSON, null],
  ],
  ['delayMs', [0, -5, 0.5, 3e11], [Number.NaN, Infinity, 1.7e12, '5', new Date(0)]],
  [
    'headers',
    [{}, { a: '', b: new Uint8Array(1), c: undefined }],
    [
      null,
      'secret',
      ['secret'],
      new Map(),
      new Headers(),
      { a: 1 },
      { 'highwater.job.due': '1' },
      { '__dlq.errors.group': 'a' },
    ],
  ],
  ['concurrency', [1, 1_000], [0, 1.5, 1_001, '2', null]],
  ['signal', [AbortSignal.abort()], [new AbortController(), true]],
  [
    'rateLimit',
    [{ jobs: 1, perMs: 1 }],
    [5, { jobs: 0, perMs: 1 }, { jobs: 1 }, { max: 1, duration: 1 }],
  ],
  ['attempts', [1], [0, Infinity]],
  ['pauseMs', [0], [-1]],
  ['timeoutMs', [1], [0, Infinity]],
])('checks %s, and quotes no secret', (key, good, bad) => {
  for (const value of [...good, undefined]) expect(refusalOf({ [key]: value })).toBeNull()
  for (const value of bad) {
    expect(refusalOf({ [key]: value })).toMatch(new RegExp(`${key}.*: wanted `))
    expect(refusalOf({ [key]: value })).not.toContain('secret')
  }
})

it('option validation rejects every unknown option, and throws only QueueError', async () => {
  const unknown = fc.oneof(fc.string(), fc.constantFrom('toString', '__proto__', 'delay'))
  const known = fc.constantFrom(...Object.keys(RULES))
  await fc.assert(
    fc.property(known, unknown, fc.anything({ withNullPrototype: true }), (key, other, value) => {
      fc.pre(!Object.hasOwn(RULES, other) && value !== undefined)
      expect(refusalOf({ [key]: value }) ?? key).toContain(key)
      expect(refusalOf({ [other]: value })).toContain(`it has no option '${other}'`)
    }),
  )
})

it('a queue name is rejected if its topics could collide with those of another queue', () => {
  for (const name of ['', 'dlq.a', 'a.delayed', '__a', 'a b', 'a\n', 'a'.repeat(201), undefined]) {
    expect(() => layoutOf(name as string)).toThrow(/^Cannot name a queue/)
  }
  // The dead letters of 'delayed' and the delayed jobs of 'dlq' would both be in 'dlq.delayed'.
  expect(() => layoutOf('dlq')).toThrow(/^Cannot name a queue/)
  expect(findQueueNames([...Object.values(layoutOf('a.b-c')), 'd', 'dlq.d'])).toEqual(['a.b-c'])
})
