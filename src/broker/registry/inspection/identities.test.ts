import { expect, onTestFinished, test, vi } from 'vitest'
import { present, Prng } from '#foundation/base'
import { keyOf, recordOf } from '../store/records.ts'
import { RegistryState } from '../store/state.ts'
import { identities, possibleEquals } from './identities.ts'

const subject = 'orders-value'

function put(state: RegistryState, version: number, schema: string): void {
  state.apply(recordOf(keyOf({ subject, version }), { id: state.highestId + 1, schema }))
}

/** Case stands for spelling here. */
function identify(state: RegistryState, version: number): void {
  const { schema } = present(state.version(subject, version), 'The version is there')
  identities.set(schema, schema.text === 'c' ? null : `identity of ${schema.text.toLowerCase()}`)
}

function numbersFor(state: RegistryState, text: string): number[] {
  const identity = `identity of ${text.toLowerCase()}`
  return possibleEquals(state, subject, { text, identity }).map(({ version }) => version)
}

test('a search looks only at the versions that were unknown to the last one', () => {
  const state = new RegistryState()
  for (let version = 1; version <= 200; version++) {
    put(state, version, `text ${version}`)
    identify(state, version)
  }
  expect(numbersFor(state, 'TEXT 7')).toEqual([7])
  put(state, 201, 'new')
  const looks = vi.spyOn(identities, 'get')
  onTestFinished(() => looks.mockRestore())
  expect(numbersFor(state, 'TEXT 8')).toEqual([8, 201])
  expect(looks).toHaveBeenCalledTimes(1)
})

test('a search equals a look at every version, whatever is added, replaced or removed', () => {
  const prng = new Prng(1)
  const state = new RegistryState()
  const texts = ['a', 'A', 'b', 'B', 'c']
  for (let step = 0; step < 1_000; step++) {
    const version = prng.pick([1, 2, 3, 4, 5, 6])
    const action = prng.pick(['put', 'remove', 'identify'])
    if (action === 'put') put(state, version, prng.pick(texts))
    else if (action === 'identify' && state.version(subject, version)) identify(state, version)
    else for (const it of state.tombstonesOf(keyOf({ subject, version }))) state.apply(it)

    const text = prng.pick(texts)
    const expected = state.versionsOf(subject).filter(({ schema }) => {
      const known = identities.get(schema)
      return (
        known === undefined || known === `identity of ${text.toLowerCase()}` || schema.text === text
      )
    })
    expect(numbersFor(state, text)).toEqual(expected.map((it) => it.version))
  }
})
