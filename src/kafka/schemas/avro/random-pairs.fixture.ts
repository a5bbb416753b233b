/** A random Avro schema, and a next version of it with the changes and mistakes that people make. */
import type { Prng } from '#foundation/base'
import { InvalidSchema } from '../format.ts'
import { avroFormat } from './index.ts'
import {
  Drafter,
  isDraftObject,
  PRIMITIVES,
  SPACES,
  spell,
  SYMBOLS,
} from './random-schemas.fixture.ts'
import type { Draft, DraftObject } from './random-schemas.fixture.ts'
import type { AvroSchema } from './types.ts'

export interface SchemaPair {
  readonly dependencies: readonly string[]
  readonly old: string
  readonly next: string
}

export function randomPair(prng: Prng): SchemaPair {
  const drafter = new Drafter(prng)
  const dependencies: string[] = []
  for (let count = prng.pick([0, 0, 0, 1, 2]); count > 0; count--) {
    const text = spell(drafter.named(prng.pick(['record', 'enum']), '', 2), prng)
    if (parseOrNull(text, dependencies)) dependencies.push(text)
  }
  const old = prng.chance(0.85) ? drafter.named('record', '', 3) : drafter.type('', 3)
  // As the type of a field, the outermost type can be changed like any other.
  const holder = { type: structuredClone(old) }
  for (let count = prng.int(1, 3); count > 0; count--) change(holder, drafter, prng)
  const next = spell(holder.type, prng)
  const broken = prng.chance(0.01)
    ? prng.pick([`\uFEFF${next}`, next.slice(0, -1), `${next}}`])
    : next
  return { dependencies, old: spell(old, prng), next: broken }
}

/** Null if it is invalid. */
export function parseOrNull(text: string, dependencies: readonly string[]): AvroSchema | null {
  try {
    const named = dependencies.map((dependency, index) => ({ name: `${index}`, text: dependency }))
    return avroFormat.parse(text, named, false)
  } catch (error) {
    if (error instanceof InvalidSchema) return null
    throw error
  }
}

/** An object of the draft, and the key under which it holds a type. */
type Slot = readonly [owner: DraftObject, key: string]

function slotsIn(owner: DraftObject, key: string): Slot[] {
  const inner = definitionsAt([owner, key]).flatMap((type) => {
    const fields = listAt(type, 'fields').filter(isDraftObject)
    const keys = ['items', 'values'].filter((it) => it in type)
    return [
      ...fields.flatMap((it) => slotsIn(it, 'type')),
      ...keys.flatMap((it) => slotsIn(type, it)),
    ]
  })
  return [[owner, key], ...inner]
}

function definitionsAt([owner, key]: Slot): DraftObject[] {
  return [owner[key]].flat().filter(isDraftObject)
}

function listAt(draft: DraftObject, key: string): Draft[] {
  const list = draft[key]
  return Array.isArray(list) ? list : []
}

function change(holder: DraftObject, drafter: Drafter, prng: Prng): void {
  const slots = slotsIn(holder, 'type')
  const named = slots.flatMap(definitionsAt).filter((type) => 'name' in type)
  const fields = named.flatMap((type) => listAt(type, 'fields').filter(isDraftObject))
  const choice = prng.float()
  if (choice < 0.35 || fields.length === 0) changeType(prng.pick(slots), drafter, prng)
  else if (choice < 0.8) changeDefinition(prng.pick(named), drafter, prng)
  else if (choice < 0.93) changeField(prng.pick(fields), fields, drafter, prng)
  else spoil(prng.pick([...named, ...fields]), drafter, prng)
}

function changeType([owner, key]: Slot, drafter: Drafter, prng: Prng): void {
  const type = owner[key] ?? null
  const branches = [type].flat()
  if (prng.chance(0.9)) delete owner['default']
  owner[key] = prng.pick<() => Draft>([
    () => prng.pick(PRIMITIVES),
    () => prng.pick(['long', 'double', 'bytes', 'string']),
    () => drafter.type('', 1),
    () =>
      branches.includes('null') ? branches.filter((it) => it !== 'null') : ['null', ...branches],
    () => [...branches, drafter.branch('', 1)],
    () => branches.toReversed(),
    () => branches.at(-1) ?? null,
    () => ({ type: 'array', items: type }),
  ])()
}

function changeDefinition(type: DraftObject, drafter: Drafter, prng: Prng): void {
  const fields = listAt(type, 'fields')
  const choice = prng.int(0, 9)
  if (choice === 0) type['namespace'] = prng.pick(SPACES)
  else if (choice <= 2) rename(type, prng, [...SPACES.map((space) => `${space}.`), '', '', ''])
  else if (type['type'] === 'fixed') type['size'] = prng.pick([1, 16])
  else if (type['type'] === 'enum') {
    type['symbols'] = SYMBOLS.filter((symbol) => symbol === 'A' || prng.chance(0.6))
    if (choice === 3) type['default'] = prng.pick(SYMBOLS)
  } else if (choice <= 5) fields.splice(prng.int(0, fields.length), 0, drafter.field('', 1))
  else if (choice <= 7) fields.splice(prng.int(0, Math.max(0, fields.length - 1)), 1)
  // Types are then used before they are defined.
  else fields.reverse()
}

function changeField(field: DraftObject, all: DraftObject[], drafter: Drafter, prng: Prng): void {
  const choice = prng.int(0, 6)
  if (choice <= 2) rename(field, prng, [''])
  else if (choice === 3) field['aliases'] = [prng.pick(all)['name'] ?? null]
  else if (choice === 4) delete field['default']
  else if (choice === 5) field['default'] = drafter.anyValue()
  // A definition in it is then there twice.
  else field['type'] = structuredClone(prng.pick(all)['type'] ?? null)
}

function rename(draft: DraftObject, prng: Prng, prefixes: readonly string[]): void {
  const name = draft['name']
  if (typeof name !== 'string') return
  if (prng.chance(0.6)) draft['aliases'] = [prng.pick(prefixes) + name]
  draft['name'] = `${name}x`
}

function spoil(draft: DraftObject, drafter: Drafter, prng: Prng): void {
  const key = prng.pick([...Object.keys(draft), 'name', 'namespace', 'aliases', 'order'])
  const wrong = ['1st', 'a-b', 'é', 'a..b', 'a.', '', 'record', ['A', 'A'], ['a-b'], [['int']], -1]
  if (prng.chance(0.3)) delete draft[key]
  else draft[key] = prng.chance(0.7) ? prng.pick<Draft>(wrong) : drafter.anyValue()
}
