/** Random Avro schemas that the registry accepts, each with a record. */
import { Prng } from '#foundation/base'
import { printJson } from '#kafka/schemas'
import { avroFormat, labelOf } from '#kafka/schemas/avro'
import type { AvroType, Branch, RecordType } from '#kafka/schemas/avro'
import { parseOrNull, randomPair } from '../../../kafka/schemas/avro/random-pairs.fixture.ts'
import { decimalText, objectText, toSigned } from '../values.ts'
import { logicalOf } from './avro-logical.ts'
import { DOUBLES, FLOATS, several, TEXTS } from './samples.fixture.ts'
import type { Sample } from './samples.fixture.ts'

interface Made {
  readonly shown: string
  /** In Avro's own JSON encoding, which knows no logical types. */
  readonly plain: string
}

export function avroSample(seed: number): Sample & Made {
  const prng = new Prng(seed)
  for (;;) {
    const { dependencies, old: text } = randomPair(prng)
    const parsed = parseOrNull(text, dependencies)
    const made = parsed && new RecordMaker(prng).value(parsed.root)
    if (!made) continue
    const references = dependencies.map((it, index) => ({ name: `part${index}`, text: it }))
    return { schema: { type: 'AVRO', text: avroFormat.print(parsed, false), references }, ...made }
  }
}

const INTS = ['0', '-1', '64', '-8193', '2147483647', '-2147483648']
const LONGS = [
  ...INTS,
  '281474976710656',
  '9007199254740993',
  '9223372036854775807',
  '-9223372036854775808',
]
const VALUES_MAX = 200

const same = (json: string): Made => ({ shown: json, plain: json })
const latin1 = (bytes: Iterable<number>): string => JSON.stringify(String.fromCharCode(...bytes))

/** Worked out from Avro's specification. */
const LOGICAL: Readonly<Record<string, Made>> = {
  '"date"': { shown: '"2024-02-29"', plain: '19782' },
  '"timestamp-millis"': { shown: '"1969-12-31T23:59:59.999Z"', plain: '-1' },
  '"uuid"': {
    shown: '"30313233-3435-3637-3839-616263646566"',
    plain: '"0123456789abcdef"',
  },
  '"duration"': { shown: '"P1M2DT0.003S"', plain: latin1([1, 0, 0, 0, 2, 0, 0, 0, 3, 0, 0, 0]) },
}

function objectOf(entries: ReadonlyArray<readonly [string, Made]>): Made {
  const form = (name: keyof Made): string => objectText(entries.map(([key, it]) => [key, it[name]]))
  return { shown: form('shown'), plain: form('plain') }
}

/** Its methods give null where a record must hold itself without an end. */
class RecordMaker {
  readonly #prng: Prng
  readonly #open: RecordType[] = []
  #count = 0

  constructor(prng: Prng) {
    this.#prng = prng
  }

  value(type: AvroType): Made | null {
    const prng = this.#prng
    this.#count += 1
    if (type.kind !== 'union' && logicalOf(type)) return this.#logical(type)
    switch (type.kind) {
      case 'null':
        return same('null')
      case 'boolean':
        return same(String(prng.chance(0.5)))
      case 'int':
      case 'long':
      case 'float':
      case 'double':
        return same(
          prng.pick({ int: INTS, long: LONGS, float: FLOATS, double: DOUBLES }[type.kind]),
        )
      case 'string':
        return same(JSON.stringify(prng.pick(TEXTS)))
      case 'bytes':
      case 'fixed':
        return same(latin1(prng.bytes(type.kind === 'fixed' ? type.size : prng.int(0, 3))))
      case 'enum':
        return same(JSON.stringify(prng.pick([...type.symbols])))
      case 'array': {
        const items = several(prng, TEXTS).flatMap(() => this.value(type.element) ?? [])
        const form = (name: keyof Made): string => `[${items.map((it) => it[name]).join()}]`
        return { shown: form('shown'), plain: form('plain') }
      }
      case 'map': {
        const entries = several(prng, TEXTS).map((key) => [key, this.value(type.element)] as const)
        return objectOf(entries.flatMap(([key, it]) => (it ? [[key, it] as const] : [])))
      }
      case 'record':
        return this.#record(type)
      case 'union':
        return this.#branch([prng.pick(type.branches), ...type.branches])
    }
  }

  #logical(type: Branch): Made {
    const known = LOGICAL[printJson(type.properties.get('logicalType') ?? null)]
    if (known) return known
    const size = type.kind === 'fixed' ? type.size : 1
    const unscaled = BigInt(size === 0 ? 0 : this.#prng.int(-9, 9))
    const scale = Number(printJson(type.properties.get('scale') ?? null))
    return { shown: decimalText({ unscaled, scale }), plain: latin1(toSigned(unscaled, size)) }
  }

  #record(type: RecordType): Made | null {
    const repeats = this.#open.filter((it) => it === type).length
    if (repeats > (this.#count > VALUES_MAX ? 0 : 1)) return null
    this.#open.push(type)
    const fields = Array.from(type.fields.values(), (it) => [it.name, this.value(it.type)] as const)
    this.#open.pop()
    return fields.every((it): it is [string, Made] => it[1] !== null) ? objectOf(fields) : null
  }

  #branch(branches: readonly Branch[]): Made | null {
    for (const branch of branches) {
      const made = this.value(branch)
      if (made) return branch.kind === 'null' ? made : objectOf([[labelOf(branch), made]])
    }
    return null
  }
}
