/** Random `.proto` files that the registry accepts, each with a record of one of its messages. */
import { present, Prng } from '#foundation/base'
import { parseProtobuf, placeOf, SCALARS } from '#kafka/schemas/protobuf'
import type { Loaded, Message, Oneof } from '#kafka/schemas/protobuf'
import { CUSTOM_OPTIONS, randomFile } from '../../../kafka/schemas/protobuf/files.fixture.ts'
import { allMessages, isMapEntry } from '../../../kafka/schemas/protobuf/tree.ts'
import { objectText } from '../values.ts'
import { Layouts, VALUE } from './protobuf-layouts.ts'
import type { MessageField } from './protobuf-layouts.ts'
import { DOUBLES, FLOATS, several, TEXTS } from './samples.fixture.ts'
import type { Sample } from './samples.fixture.ts'

const ATTEMPTS_MAX = 50
const DEPTH_MAX = 3

/** The files of different seeds have different names and packages. */
export function protobufSample(seed: number): Sample & { readonly fileName: string } {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const prng = new Prng(seed)
    const { name: fileName, text } = randomFile(seed * ATTEMPTS_MAX + attempt)
    const references = [CUSTOM_OPTIONS]
    const loaded = parseProtobuf(text, references, 'new')
    const messages = allMessages(loaded.file).filter((it) => !isMapEntry(it))
    if (messages.length === 0) continue
    const type = prng.pick(messages)
    const shown = randomRecord(prng, loaded, type)
    const schema = { type: 'PROTOBUF', text, references, message: placeOf(type).fullName } as const
    if (shown !== null) return { schema, shown, fileName }
  }
  throw new Error(`The seed ${seed} gives no message`)
}

/** As `consume` shows it. Null if required fields lead too deep. */
export function randomRecord(prng: Prng, loaded: Loaded, type: Message): string | null {
  return new RecordMaker(prng, new Layouts(loaded)).message(type, 0)
}

/** Protobuf's JSON mapping allows these types only some of the values that their fields could hold. */
const WELL_KNOWN: Readonly<Record<string, readonly string[]>> = {
  'google.protobuf.Timestamp': [
    '"1970-01-01T00:00:00Z"',
    '"0001-02-03T04:05:06.789Z"',
    '"9999-12-31T23:59:59.999999999Z"',
  ],
  'google.protobuf.Duration': [
    '{"seconds":"0","nanos":0}',
    '{"seconds":"0","nanos":-1000}',
    '{"seconds":"315576000000","nanos":500000000}',
  ],
  'google.protobuf.FieldMask': ['{"paths":[]}', '{"paths":["a","user_name.first"]}'],
  'google.protobuf.Any': [
    '{"type_url":"","value":""}',
    '{"type_url":"type.googleapis.com/google.protobuf.Duration","value":"CAE="}',
    '{"type_url":"example.com/custom.Rule","value":"KAc="}',
  ],
  [VALUE]: [
    '{"nullValue":"NULL_VALUE"}',
    '{"numberValue":0}',
    '{"stringValue":"1"}',
    '{"boolValue":false}',
    '{"structValue":{"fields":{}}}',
    '{"structValue":{"fields":{"fields":{"structValue":{"fields":{}}}}}}',
    '{"listValue":{"values":[{"nullValue":"NULL_VALUE"},{"numberValue":-1.5}]}}',
  ],
}

/** Its methods give null where required fields lead too deep. */
class RecordMaker {
  readonly #prng: Prng
  readonly #layouts: Layouts

  constructor(prng: Prng, layouts: Layouts) {
    this.#prng = prng
    this.#layouts = layouts
  }

  message(type: Message, depth: number): string | null {
    const { fullName, members } = this.#layouts.of(type)
    const known = WELL_KNOWN[fullName]
    if (known) return this.#prng.pick(known)
    if (depth > DEPTH_MAX) return null
    const entries: Array<[string, string]> = []
    const oneofs = new Set<Oneof>()
    for (const member of members) {
      const { name, hasPresence, isRequired, oneof } = member
      if (hasPresence && !isRequired && (this.#prng.chance(0.4) || (oneof && oneofs.has(oneof))))
        continue
      const json = this.#member(member, depth)
      if (json === null && isRequired) return null
      if (json !== null) entries.push([name, json])
      if (oneof) oneofs.add(oneof)
    }
    return objectText(entries)
  }

  #member(member: MessageField, depth: number): string | null {
    if (!member.isRepeated) return this.#value(member, depth)
    const count = several(this.#prng, TEXTS)
    if (!member.isMap) return `[${count.flatMap(() => this.#value(member, depth) ?? []).join()}]`
    const [key, value] = this.#layouts.of(present(member.message, 'the entry of a map')).members
    if (!key || !value) return null
    const pairs = count.flatMap(() => {
      const json = this.#value(value, depth)
      return json === null
        ? []
        : [[String(JSON.parse(this.#value(key, depth) ?? '')), json] as const]
    })
    // In the order of an object's keys, as they are shown.
    return objectText(Object.entries(Object.fromEntries(pairs)))
  }

  #value({ message, enumType, isClosedEnum, scalar }: MessageField, depth: number): string | null {
    const prng = this.#prng
    if (message) return this.message(message, depth + 1)
    if (enumType)
      return isClosedEnum || prng.chance(0.9) ? `"${prng.pick(enumType.values).name}"` : '-7'
    if (scalar === 'string') return JSON.stringify(prng.pick(TEXTS))
    if (scalar === 'bytes') return `"${prng.bytes(prng.int(0, 4)).toString('base64')}"`
    if (scalar === 'bool') return String(prng.chance(0.5))
    if (scalar === 'float' || scalar === 'double')
      return prng.pick(scalar === 'float' ? FLOATS : DOUBLES)
    const integer = prng.pick([0n, 1n, 300n, ...(SCALARS.get(scalar)?.range ?? [])])
    return scalar.endsWith('64') ? `"${integer}"` : String(integer)
  }
}
