/** Reads `.proto` text. It checks only the grammar (protobuf.com/docs/language-spec). */
import { INT32_MAX, INT32_MIN } from '#foundation/base'
import { Effort, NESTING_MAX } from '../format.ts'
import { readBracketed, readOption } from './read-options.ts'
import { integerOf, word } from './scalars.ts'
import { textOf } from './strings.ts'
import { Tokens } from './tokens.ts'
import { editionNamed, entryName, FIELD_NUMBER_MAX, isEdition, isFeatures, refuse } from './tree.ts'
import type * as Tree from './tree.ts'

const LABELS = ['optional', 'required', 'repeated'] as const
const VISIBILITIES = ['export', 'local'] as const

export function readText(name: string, text: string, isLenient = false): Tree.File {
  return new TextReader(new Tokens(text, isLenient)).file(name)
}

class TextReader {
  readonly #tokens: Tokens
  readonly #effort = new Effort()
  readonly #syntax: Tree.File['syntax']
  #depth = 0

  constructor(tokens: Tokens) {
    this.#tokens = tokens
    this.#syntax = this.#readSyntax()
  }

  file(name: string): Tree.File {
    const tokens = this.#tokens
    const file: Tree.File = {
      name,
      syntax: this.#syntax,
      package: '',
      imports: [],
      options: { written: [] },
      messages: [],
      enums: [],
      extensions: [],
      services: [],
      declared: new Map(),
      impliedImports: new Set(),
    }
    let packageName = ''
    while (tokens.kind !== 'end') {
      if (tokens.skip(';') || this.#option(file.options) || this.#declaration(file)) continue
      if (tokens.skip('import')) file.imports.push(this.#import())
      else if (tokens.skip('service')) file.services.push(this.#service())
      else if (packageName === '' && tokens.skip('package')) {
        if (tokens.text === '.') tokens.fail('the name of the package')
        packageName = tokens.dottedName('the name of the package')
        tokens.expect(';')
      } else tokens.fail('a message, enum, service, import, option or extend')
    }
    return { ...file, package: packageName }
  }

  #readSyntax(): Tree.File['syntax'] {
    const tokens = this.#tokens
    if (tokens.skip('edition')) {
      tokens.expect('=')
      const year = textOf(tokens.string('a year in quotes'))
      // The edition 2026 encodes records as 2024 does.
      const edition = editionNamed(tokens.isLenient && year === '2026' ? '2024' : year, tokens)
      tokens.expect(';')
      return edition
    }
    if (!tokens.skip('syntax')) return 'proto2'
    tokens.expect('=')
    const syntax = textOf(tokens.string('"proto2" or "proto3"'))
    if (syntax !== 'proto2' && syntax !== 'proto3') {
      refuse(tokens, `the syntax is "${syntax.slice(0, 40)}": allowed are "proto2" and "proto3"`)
    }
    tokens.expect(';')
    return syntax
  }

  #import(): Tree.Import {
    const tokens = this.#tokens
    const { line } = tokens
    const other = this.#syntax === '2024' ? 'option' : 'weak'
    const modifier = (['public', other] as const).find((it) => tokens.skip(it)) ?? ''
    const name = textOf(tokens.string('the name of a file in quotes'))
    tokens.expect(';')
    return { line, name, modifier }
  }

  /** Reads `{ … }`. Every block but `extend` may hold options. */
  #block(options: Tree.Options | null, readStatement: () => void): void {
    const tokens = this.#tokens
    tokens.expect('{')
    while (!tokens.skip('}')) {
      if (tokens.kind === 'end') tokens.fail("'}'")
      if (!tokens.skip(';') && !(options && this.#option(options))) readStatement()
    }
  }

  #option(options: Tree.Options): boolean {
    if (!this.#tokens.skip('option')) return false
    readOption(this.#tokens, options.written, this.#effort)
    this.#tokens.expect(';')
    return true
  }

  #element(kind: string): Tree.Element {
    const { line } = this.#tokens
    return { line, name: this.#tokens.name(`the name of ${kind}`), options: { written: [] } }
  }

  /** Reads what both a file and a message can hold, if it comes next. */
  #declaration(scope: Tree.Scope): boolean {
    const tokens = this.#tokens
    const visibility =
      this.#syntax === '2024' ? (VISIBILITIES.find((it) => tokens.skip(it)) ?? '') : ''
    if (tokens.skip('message')) {
      const message = emptyMessage(this.#element('a message'), true)
      scope.messages.push(this.#messageBody({ ...message, visibility }))
    } else if (tokens.skip('enum')) scope.enums.push(this.#enum(visibility))
    else if (visibility !== '') tokens.fail(`a message or an enum after ${visibility}`)
    else if (tokens.skip('extend')) {
      const name = tokens.dottedName('the name of a message')
      this.#block(null, () => scope.extensions.push(this.#field(scope, undefined, { name })))
    } else return false
    return true
  }

  #messageBody(message: Tree.Message): Tree.Message {
    const tokens = this.#tokens
    if (++this.#depth > NESTING_MAX) {
      refuse(message, `messages are nested over ${NESTING_MAX} levels deep`)
    }
    this.#block(message.options, () => {
      if (this.#declaration(message)) return
      if (tokens.skip('reserved')) this.#reserved(message, FIELD_NUMBER_MAX)
      else if (tokens.skip('extensions')) this.#extensionRanges(message)
      else if (tokens.skip('oneof')) {
        const oneof = this.#element('a oneof')
        message.oneofs.push(oneof)
        this.#block(oneof.options, () => message.fields.push(this.#field(message, oneof)))
      } else message.fields.push(this.#field(message))
    })
    this.#depth--
    return message
  }

  /** A map or a group also adds a message to `scope`, as protoc does. */
  #field(scope: Tree.Scope, oneof?: Tree.Oneof, extendee?: Tree.TypeUse): Tree.Field {
    const tokens = this.#tokens
    const { line } = tokens
    const label = LABELS.find((it) => tokens.skip(it)) ?? ''
    if (oneof && label) refuse({ line }, `a field of the oneof ${oneof.name} cannot be ${label}`)
    const typeName = tokens.dottedName("a field or '}'")
    const pair = typeName === 'map' && tokens.skip('<') ? this.#mapTypes() : null
    if (pair && (label || oneof || extendee)) {
      refuse({ line }, 'a map cannot have a label, be in a oneof, or be an extension')
    }
    const name = tokens.name(`the name of a field of the type ${typeName}`)
    tokens.expect('=')
    const number = this.#integer()
    const field = { ...plainField(line, label, typeName, name, number), oneof, extendee }
    Object.assign(field, splitOptions(readBracketed(tokens, this.#effort)))
    const element = { line, name, options: { written: [] } }
    if (typeName === 'group') {
      scope.messages.push(this.#messageBody(emptyMessage(element, false)))
      return { ...field, name: name.toLowerCase(), type: { name }, isGroup: true }
    }
    tokens.expect(';')
    if (pair === null) return field
    const entry = emptyMessage({ ...element, name: entryName(name) }, false)
    const inner = this.#syntax === 'proto2' ? 'optional' : ''
    entry.options.written.push({ line, path: ['map_entry'], value: word('true') })
    entry.fields.push(plainField(line, inner, pair[0], 'key', 1))
    entry.fields.push(plainField(line, inner, pair[1], 'value', 2))
    // protoc hands the features of a map on to its key and its value.
    const features = field.options.written.filter(isFeatures)
    for (const it of entry.fields) it.options.written = features
    scope.messages.push(entry)
    return { ...field, label: 'repeated', type: { name: entry.name } }
  }

  #mapTypes(): [key: string, value: string] {
    const key = this.#tokens.dottedName("the type of the map's keys")
    this.#tokens.expect(',')
    const value = this.#tokens.dottedName("the type of the map's values")
    this.#tokens.expect('>')
    return [key, value]
  }

  #integer(): number {
    const tokens = this.#tokens
    const sign = tokens.skip('-') ? '-' : ''
    const value = Number(integerOf(sign + tokens.text))
    if (!(value >= INT32_MIN && value <= INT32_MAX)) tokens.fail('an integer of 32 bits')
    tokens.take()
    return value
  }

  #range(max: number): Tree.Range {
    const tokens = this.#tokens
    const { line } = tokens
    const first = this.#integer()
    if (!tokens.skip('to')) return { line, first, last: first }
    return { line, first, last: tokens.skip('max') ? max : this.#integer() }
  }

  #reserved(owner: Tree.Reserving, max: number): void {
    const tokens = this.#tokens
    // An edition writes the names without quotes.
    const isBare = isEdition({ syntax: this.#syntax })
    do {
      if (tokens.kind !== (isBare ? 'name' : 'string')) owner.reservedRanges.push(this.#range(max))
      else owner.reservedNames.push(isBare ? tokens.take() : textOf(tokens.string('a name')))
    } while (tokens.skip(','))
    tokens.expect(';')
  }

  #extensionRanges(message: Tree.Message): void {
    const tokens = this.#tokens
    const ranges = []
    do ranges.push(this.#range(FIELD_NUMBER_MAX))
    while (tokens.skip(','))
    const start = tokens.position
    const written = readBracketed(tokens, this.#effort)
    // Each range gets all the options.
    this.#effort.spend((ranges.length - 1) * (tokens.position - start))
    tokens.expect(';')
    for (const range of ranges) message.extensionRanges.push({ ...range, options: { written } })
  }

  #enum(visibility: Tree.Visibility): Tree.Enum {
    const tokens = this.#tokens
    const type: Tree.Enum = {
      ...this.#element('an enum'),
      kind: 'enum',
      visibility,
      values: [],
      reservedRanges: [],
      reservedNames: [],
    }
    this.#block(type.options, () => {
      if (tokens.skip('reserved')) return this.#reserved(type, INT32_MAX)
      const value = this.#element("a value or '}'")
      tokens.expect('=')
      const number = this.#integer()
      type.values.push({
        ...value,
        number,
        options: { written: readBracketed(tokens, this.#effort) },
      })
      tokens.expect(';')
    })
    return type
  }

  #service(): Tree.Service {
    const tokens = this.#tokens
    const service: Tree.Service = { ...this.#element('a service'), methods: [] }
    this.#block(service.options, () => {
      tokens.expect('rpc')
      const method = this.#element('a method')
      const input = this.#argument()
      tokens.expect('returns')
      service.methods.push({ ...method, input, output: this.#argument() })
      if (!tokens.skip(';')) this.#block(method.options, () => tokens.fail("an option or '}'"))
    })
    return service
  }

  #argument(): Tree.Method['input'] {
    const tokens = this.#tokens
    tokens.expect('(')
    const isStream = tokens.skip('stream')
    const name = tokens.dottedName('the name of a message')
    tokens.expect(')')
    return { name, isStream }
  }
}

function emptyMessage(element: Tree.Element, isSpelledOut: boolean): Tree.Message {
  return {
    ...element,
    kind: 'message',
    visibility: '',
    isSpelledOut,
    fields: [],
    oneofs: [],
    messages: [],
    enums: [],
    extensions: [],
    extensionRanges: [],
    reservedRanges: [],
    reservedNames: [],
  }
}

function plainField(
  line: number,
  label: Tree.Label,
  typeName: string,
  name: string,
  number: number,
): Tree.Field {
  return {
    kind: 'field',
    line,
    name,
    number,
    label,
    type: { name: typeName },
    isGroup: false,
    options: { written: [] },
    oneof: undefined,
    extendee: undefined,
    jsonName: undefined,
    default: undefined,
  }
}

/** `default` and `json_name` are written like options, but belong to the field itself. */
function splitOptions(all: Tree.Option[]): Pick<Tree.Field, 'options' | 'default' | 'jsonName'> {
  const [given, json] = ['default', 'json_name'].map((name) => {
    const [first, second] = all.filter(({ path }) => path.length === 1 && path[0] === name)
    return second === undefined ? first : refuse(second, `a field has two options ${name}`)
  })
  if (json && json.value.kind !== 'string') refuse(json, 'json_name must be a string')
  return {
    options: { written: all.filter((it) => it !== given && it !== json) },
    default: given?.value,
    jsonName: json?.value.kind === 'string' ? textOf(json.value.bytes) : undefined,
  }
}
