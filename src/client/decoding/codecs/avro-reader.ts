/** Turns Avro's binary encoding into JSON. Does no I/O. */
import { labelOf } from '#kafka/schemas/avro'
import type { AvroType, Branch, EnumType, RecordType } from '#kafka/schemas/avro'
import { OutputLimit } from '../output-limit.ts'
import { doubleText, floatText } from '../values.ts'
import { AvroInput, AvroOutput } from './avro-binary.ts'
import { logicalOf } from './avro-logical.ts'
import { oncePer } from './once-per.ts'

/** In one value. A null takes no byte, so a few bytes that do not fit their schema could ask for billions. */
const EMPTY_ITEMS_MAX = 100_000

/** Each field's type, and the JSON before its value. */
const fieldsOf = oncePer(({ fields }: RecordType) =>
  Array.from(fields.values(), ({ name, type }, index) => ({
    before: [index > 0 ? ',' : '', JSON.stringify(name), ':'].join(''),
    type,
  })),
)
const symbolsOf = oncePer(({ symbols }: EnumType) =>
  Array.from(symbols, (it) => JSON.stringify(it)),
)
const openingOf = oncePer((branch: Branch) => ['{', JSON.stringify(labelOf(branch)), ':'].join(''))

/** All values share it. Joining many small strings instead is much slower. */
let shared = new AvroOutput()
/** After more than this, its memory is given back. */
const SHARED_BYTES_MAX = 1024 * 1024

/** The JSON of the one value that fills `bytes`. Throws if they do not fit the type. */
export function readAsJson(type: AvroType, bytes: Uint8Array): string {
  const input = new AvroInput(bytes)
  const output = shared
  output.position = 0
  try {
    new Reader(input, output, new OutputLimit(bytes.length)).value(type)
  } finally {
    if (output.position > SHARED_BYTES_MAX) shared = new AvroOutput()
  }
  if (!input.isAtEnd) throw new Error('trailing data')
  return output.takeText(0)
}

class Reader {
  readonly #input: AvroInput
  readonly #output: AvroOutput
  readonly #limit: OutputLimit
  #emptyItems = 0

  constructor(input: AvroInput, output: AvroOutput, limit: OutputLimit) {
    this.#input = input
    this.#output = output
    this.#limit = limit
  }

  value(type: AvroType): void {
    const input = this.#input
    switch (type.kind) {
      case 'string':
        return this.#string()
      case 'null':
        return this.#write('null')
      case 'boolean':
        return this.#write(input.byte() === 0 ? 'false' : 'true')
      case 'int':
      case 'long': {
        const value = input.integer()
        return this.#write(logicalOf(type)?.show(BigInt(value)) ?? String(value))
      }
      case 'float':
        return this.#write(floatText(input.float('float')))
      case 'double':
        return this.#write(doubleText(input.float('double')))
      case 'bytes':
      case 'fixed': {
        const bytes = type.kind === 'fixed' ? input.fixed(type.size) : input.bytes()
        return this.#write(logicalOf(type)?.show(bytes) ?? bytesText(bytes))
      }
      case 'enum':
        return this.#write(this.#choose(symbolsOf(type), 'enum'))
      case 'array':
        return this.#array(type.element)
      case 'map':
        return this.#map(type.element)
      case 'record':
        return this.#record(type)
      case 'union':
        return this.#branch(this.#choose(type.branches, 'union'))
    }
  }

  #write(json: string): void {
    this.#limit.add(json.length)
    this.#output.text(json)
  }

  #string(): void {
    this.#limit.add(this.#input.quoteTo(this.#output))
  }

  #record(record: RecordType): void {
    this.#write('{')
    for (const { before, type } of fieldsOf(record)) {
      this.#write(before)
      this.value(type)
    }
    this.#write('}')
  }

  #array(itemsType: AvroType): void {
    this.#write('[')
    this.#items(() => this.value(itemsType))
    this.#write(']')
  }

  /** Of two entries with the same key, the later one counts. */
  #map(valuesType: AvroType): void {
    const output = this.#output
    const entries = new Map<string, string>()
    this.#write('{')
    const start = output.position
    this.#items(() => {
      // The commas come when the entries are joined.
      output.position = start
      this.#string()
      const key = output.takeText(start)
      this.#write(':')
      this.value(valuesType)
      entries.set(key, key + output.takeText(start))
    })
    output.text([...entries.values()].join())
    this.#write('}')
  }

  #branch(branch: Branch): void {
    if (branch.kind === 'null') return this.value(branch)
    this.#write(openingOf(branch))
    this.value(branch)
    this.#write('}')
  }

  #choose<Choice>(choices: readonly Choice[], kind: string): Choice {
    const index = this.#input.count()
    const choice = choices[index]
    if (choice === undefined) throw new Error(`invalid ${kind} index: ${index}`)
    return choice
  }

  /** The section "Arrays" of Avro's specification: blocks with a count, until one has none. */
  #items(readItem: () => void): void {
    const input = this.#input
    let isFirst = true
    for (let count = input.count(); count !== 0; count = input.count()) {
      // After a negative count stands the size of the block.
      if (count < 0) input.count()
      for (let left = Math.abs(count); left > 0; left--) {
        const start = input.position
        if (!isFirst) this.#write(',')
        isFirst = false
        readItem()
        if (input.position === start && ++this.#emptyItems > EMPTY_ITEMS_MAX)
          throw new Error(`truncated buffer, or more than ${EMPTY_ITEMS_MAX} empty items`)
      }
    }
  }
}

/** One character for each byte. */
function bytesText(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += String.fromCharCode(byte)
  return JSON.stringify(text)
}
