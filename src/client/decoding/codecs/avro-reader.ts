/** Turns Avro's binary encoding into JSON. Pure. */
import { labelOf } from '../../../formats/avro/index.ts'
import type { AvroType, Branch, RecordType } from '../../../formats/avro/index.ts'
import { OutputLimit } from '../output-limit.ts'
import { doubleText, floatText, objectText } from '../values.ts'
import { AvroInput } from './avro-binary.ts'
import { logicalOf } from './avro-logical.ts'

/** In one value. A null takes no byte, so a few bytes that do not fit their schema could ask for billions. */
const EMPTY_ITEMS_MAX = 100_000

/** The JSON of the one value that fills `bytes`. Throws if they do not fit the type. */
export function readAsJson(type: AvroType, bytes: Uint8Array): string {
  const input = new AvroInput(bytes)
  const json = new Reader(input, new OutputLimit(bytes.length)).json(type)
  if (!input.isAtEnd) throw new Error('trailing data')
  return json
}

class Reader {
  readonly #input: AvroInput
  readonly #limit: OutputLimit
  #emptyItems = 0

  constructor(input: AvroInput, limit: OutputLimit) {
    this.#limit = limit
    this.#input = input
  }

  json(type: AvroType): string {
    return this.#limit.count(this.#limit.chars, this.#json(type))
  }

  #json(type: AvroType): string {
    const input = this.#input
    switch (type.kind) {
      case 'null':
        return 'null'
      case 'boolean':
        return String(input.byte() !== 0)
      case 'int':
      case 'long': {
        const value = input.integer()
        return logicalOf(type)?.show(BigInt(value)) ?? String(value)
      }
      case 'float':
        return floatText(input.float('float'))
      case 'double':
        return doubleText(input.float('double'))
      case 'string':
        return JSON.stringify(input.string())
      case 'bytes':
      case 'fixed': {
        const bytes = type.kind === 'fixed' ? input.fixed(type.size) : input.bytes()
        return logicalOf(type)?.show(bytes) ?? bytesText(bytes)
      }
      case 'enum':
        return JSON.stringify(this.#choose([...type.symbols], 'enum'))
      case 'array':
        return `[${this.#items(() => this.json(type.element)).join()}]`
      case 'map':
        return this.#map(type.element)
      case 'record':
        return this.#record(type)
      case 'union':
        return this.#branch(this.#choose(type.branches, 'union'))
    }
  }

  /** A search spends most of its time here, so it builds no list for `objectText`. */
  #record({ fields }: RecordType): string {
    let text = ''
    for (const { name, type } of fields.values()) {
      text += `${text && ','}${JSON.stringify(name)}:${this.json(type)}`
    }
    return `{${text}}`
  }

  /** Of two entries with the same key, the later one counts. */
  #map(valuesType: AvroType): string {
    const entry = () => [this.#input.string(), this.json(valuesType)] as const
    return objectText([...new Map(this.#items(entry))])
  }

  #branch(branch: Branch): string {
    return branch.kind === 'null' ? 'null' : objectText([[labelOf(branch), this.json(branch)]])
  }

  #choose<Choice>(choices: readonly Choice[], kind: string): Choice {
    const index = this.#input.count()
    const choice = choices[index]
    if (choice === undefined) throw new Error(`invalid ${kind} index: ${index}`)
    return choice
  }

  /** The section "Arrays" of Avro's specification: blocks with a count, until one has none. */
  #items<Item>(readItem: () => Item): Item[] {
    const input = this.#input
    const items: Item[] = []
    for (let count = input.count(); count !== 0; count = input.count()) {
      // After a negative count stands the size of the block.
      if (count < 0) input.count()
      for (let left = Math.abs(count); left > 0; left--) {
        const start = input.position
        items.push(readItem())
        if (input.position === start && ++this.#emptyItems > EMPTY_ITEMS_MAX)
          throw new Error(`truncated buffer, or more than ${EMPTY_ITEMS_MAX} empty items`)
      }
    }
    return items
  }
}

/** One character for each byte. */
function bytesText(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += String.fromCharCode(byte)
  return JSON.stringify(text)
}
