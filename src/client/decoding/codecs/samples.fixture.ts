/** What the random samples of all formats share, and those of JSON Schema. */
import { Prng } from '#foundation/base'
import type { Schema } from '../schema.ts'
import { objectText } from '../values.ts'

export interface Sample {
  readonly schema: Schema
  /** A record that fits it, exactly as `consume` shows it. */
  readonly shown: string
}

export const TEXTS = [
  '',
  '7',
  'tea',
  '__proto__',
  '\ufeffé€😀',
  'a "b" \\ \n\0',
  'long '.repeat(40),
]
export const FLOATS = ['0', '-0', '0.1', '-1.5', '3.4028235e+38', '1e-45', '"NaN"', '"-Infinity"']
export const DOUBLES = [...FLOATS, '5e-324', '1.7976931348623157e+308', '0.30000000000000004']

/** Up to three different ones. */
export function several<Item>(prng: Prng, all: readonly Item[]): Item[] {
  return [...new Set(Array.from({ length: prng.int(0, 3) }, () => prng.pick(all)))]
}

export function jsonSample(seed: number): Sample {
  const prng = new Prng(seed)
  const make = (kind: number, depth: number): [schema: object, json: string] => {
    const inner = () => make(prng.int(0, depth > 0 ? 6 : 3), depth - 1)
    if (kind === 0) return [{ type: 'string' }, JSON.stringify(prng.pick(TEXTS))]
    if (kind === 1)
      return [{ type: 'number' }, prng.pick(['-0', '1.50', '9007199254740993', '1E400'])]
    if (kind === 2) return [{ type: ['boolean', 'null'] }, prng.pick(['true', 'null'])]
    if (kind === 3) return [{ enum: ['a', 1] }, prng.pick(['"\\u0061"', '1'])]
    if (kind === 4 || kind === 5) {
      const [schema, json] = inner()
      return kind === 4
        ? [{ type: 'array', items: schema }, `[${json},${json}]`]
        : [{ anyOf: [schema, { type: 'null' }] }, json]
    }
    const parts = several(prng, TEXTS).map((name) => [name, ...inner()] as const)
    const properties = Object.fromEntries(parts.map(([name, schema]) => [name, schema]))
    return [{ type: 'object', properties }, objectText(parts.map(([name, , json]) => [name, json]))]
  }
  const [schema, shown] = make(6, 3)
  const text = JSON.stringify({ title: `Seed ${seed}`, ...schema })
  return { schema: { type: 'JSON', text, references: [] }, shown }
}
