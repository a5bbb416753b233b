/**
 * Finds what a program written for one build would miss in another. Assignability would not do: it
 * lets an option vanish, and a method's parameter become narrower.
 */
import { present } from '#foundation/base'
import type { Call, Description, ObjectShape, Shape, TypeId } from './describe.ts'

/** Whether the program gets a value, passes it, or only names its type. */
type Use = 'gets' | 'passes' | 'names'
const OF_PARAMETER = { gets: 'passes', passes: 'gets', names: 'names' } as const

/** A program passes only those that it has got, so they may gain members. */
const MADE_BY_LIBRARY = new Set(['Broker', 'Log', 'Message', 'Reader', 'Writer'])

const SUPERTYPES: Readonly<Record<string, string>> = {
  Array: 'ReadonlyArray',
  Buffer: 'Uint8Array',
  Map: 'ReadonlyMap',
  Set: 'ReadonlySet',
}

/** One line for each break, at a short path that leads to it. */
export function findBreaks(before: Description, now: Description): string[] {
  const comparison = new Comparison(before, now)
  const lines = new Map<string, string>()
  for (const [list, use] of [
    ['types', 'names'],
    ['values', 'gets'],
  ] as const) {
    for (const [name, old] of Object.entries(before[list])) {
      const current = now[list][name]
      const breaks =
        current === undefined ? [{ id: name, text: ' is gone' }] : comparison.of(old, current, use)
      for (const { id, text } of breaks) {
        if ((name + text).length < (lines.get(id)?.length ?? Infinity)) lines.set(id, name + text)
      }
    }
  }
  return [...lines.values()].toSorted()
}

interface Break {
  /** The same on every path that leads to it. */
  readonly id: string
  readonly text: string
}

const under = (step: string, breaks: readonly Break[]): Break[] =>
  breaks.map(({ id, text }) => ({ id, text: step + text }))

const fewest = (lists: Break[][]): Break[] | undefined =>
  lists.toSorted((one, other) => one.length - other.length)[0]

class Comparison {
  readonly #before: Description
  readonly #now: Description
  readonly #results = new Map<string, Break[]>()

  constructor(before: Description, now: Description) {
    this.#before = before
    this.#now = now
  }

  of(old: TypeId, current: TypeId, use: Use): Break[] {
    const key = `${old} ${current} ${use}`
    const known = this.#results.get(key)
    if (known !== undefined) return known
    // A type may contain itself.
    this.#results.set(key, [])
    const breaks = this.#ofUnions(old, current, use)
    this.#results.set(key, breaks)
    return breaks
  }

  #ofUnions(old: TypeId, current: TypeId, use: Use): Break[] {
    const [olds, currents] = [casesOf(this.#before, old), casesOf(this.#now, current)]
    const compare = (one: Case, other: Case): Break[][] =>
      areAlike(one.shape, other.shape, use) ? [this.#ofCases(one, other, use)] : []
    const changed = (how: string, { shape }: Case): Break[] => {
      const text = ` ${how} ${shape.name || 'an object'}`
      return [{ id: `${old} ${current}${text}`, text }]
    }
    // A result may lose a case, unless programs compare with it. It may gain a code, or one
    // more of several kinds of objects.
    const mustStay = olds.filter(
      ({ shape }) => use === 'passes' || shape.kind === 'object' || isCode(shape),
    )
    const hadCodes = olds.some(({ shape }) => isCode(shape))
    const hadKinds = olds.filter(({ shape }) => shape.kind === 'object').length > 1
    const mustBeKnown = currents.filter(
      ({ shape }) =>
        use === 'gets' && !(shape.kind === 'object' ? hadKinds : hadCodes && isCode(shape)),
    )
    const breaks = [
      ...mustStay.flatMap(
        (one) =>
          fewest(counterpartsOf(one, currents).flatMap((it) => compare(one, it))) ??
          changed('is no longer', one),
      ),
      ...mustBeKnown.flatMap(
        (other) => fewest(olds.flatMap((it) => compare(it, other))) ?? changed('can now be', other),
      ),
    ]
    return [...new Map(breaks.map((it) => [it.id, it])).values()]
  }

  #ofCases({ id, shape: old }: Case, { shape: current }: Case, use: Use): Break[] {
    if (old.kind === 'object' && current.kind === 'object') {
      return this.#ofObjects(id, old, current, MADE_BY_LIBRARY.has(old.name) ? 'gets' : use)
    }
    if (old.kind === 'object' || current.kind === 'object') return []
    return old.of.flatMap((argument, index) => {
      const other = current.of[index]
      return other === undefined ? [] : this.of(argument, other, use)
    })
  }

  #ofObjects(id: TypeId, old: ObjectShape, current: ObjectShape, use: Use): Break[] {
    const broken = (text: string): Break[] => [{ id: `${id}${text}`, text }]
    const kept = Object.entries(old.members).flatMap(([name, [type]]) => {
      const [other] = current.members[name] ?? []
      return other === undefined
        ? broken(`.${name} is gone`)
        : under(`.${name}`, this.of(type, other, use))
    })
    const added = Object.entries(current.members)
      .filter(
        ([name, [, isOptional]]) =>
          use === 'passes' && !isOptional && (old.members[name]?.[1] ?? true),
      )
      .flatMap(([name]) => broken(`.${name} is now required`))
    const calls = old.calls.flatMap((call) => {
      const overloads = current.calls.filter((it) => hasRoomFor(call, it, use))
      return (
        fewest(overloads.map((it) => this.#ofCalls(call, it, use))) ??
        broken(' has other parameters')
      )
    })
    return [...kept, ...added, ...calls]
  }

  #ofCalls(old: Call, current: Call, use: Use): Break[] {
    const parameters = old.parameters.flatMap((type, index) => {
      const other = present(current.parameters[index], 'It has as many parameters')
      return under(`(argument ${index + 1})`, this.of(type, other, OF_PARAMETER[use]))
    })
    return [...parameters, ...under('()', this.of(old.result, current.result, use))]
  }
}

/** One of the types of a union. */
interface Case {
  readonly id: TypeId
  readonly shape: Exclude<Shape, { kind: 'union' }>
}

function casesOf(description: Description, id: TypeId): Case[] {
  const shape = present(description.shapes[id], 'A description has all its types')
  return shape.kind === 'union'
    ? shape.of.flatMap((it) => casesOf(description, it))
    : [{ id, shape }]
}

function counterpartsOf({ shape }: Case, cases: Case[]): Case[] {
  const namesakes = cases.filter((it) => shape.name !== '' && it.shape.name === shape.name)
  return namesakes.length > 0 ? namesakes : cases
}

function isCode({ name }: Case['shape']): boolean {
  return name.startsWith('"')
}

function areAlike(old: Case['shape'], current: Case['shape'], use: Use): boolean {
  const [source, target] = use === 'gets' ? [current, old] : [old, current]
  if (source.name === 'any' || ['any', 'unknown', 'void'].includes(target.name)) return true
  if (source.kind === 'object' || target.kind === 'object') return source.kind === target.kind
  if (source.of.length !== target.of.length) return false
  return [source.name, isCode(source) ? 'string' : SUPERTYPES[source.name]].includes(target.name)
}

function hasRoomFor(old: Call, current: Call, use: Use): boolean {
  if (old.isNew !== current.isNew || current.parameters.length < old.parameters.length) return false
  return use !== 'gets' || current.requiredCount <= old.requiredCount
}
