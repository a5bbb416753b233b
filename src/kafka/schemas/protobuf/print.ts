/** Prints a file as `.proto` text, in the layout of Confluent's server where that keeps all positions. */
import { INT32_MAX } from '#foundation/base'
import { arrange, sortAround, withOneofs } from './layout.ts'
import type { BodyOf, OneofBlock, Statement } from './layout.ts'
import { bracketedText, limitPrinted, optionText } from './print-options.ts'
import { literalOf } from './scalars.ts'
import { runtimeOptions } from './spell-options.ts'
import { bytesOf, quote } from './strings.ts'
import { defaultJsonName, FIELD_NUMBER_MAX, isEdition, placeOf, sortedByName } from './tree.ts'
import type * as Tree from './tree.ts'

/**
 * - `plain` keeps names, options and orders as they are written.
 * - `withoutExtensions` also leaves out extensions and custom options, except Confluent's.
 * - `identity` has one spelling for what a compiler may spell otherwise, and is never parsed.
 * - `normalized` has one spelling too, and sorts all whose order means nothing.
 */
export type Style = 'plain' | 'withoutExtensions' | 'identity' | 'normalized'

export function printFile(file: Tree.File, style: Style): string {
  return new Printer(style, isEdition(file)).file(file)
}

class Printer {
  readonly #style: Style
  readonly #isCanonical: boolean
  readonly #isEdition: boolean
  readonly #lines: string[] = []
  #length = 0
  #indent = ''
  /** Which kind of statement the block had last. A blank line comes before another kind. */
  #section = ''

  constructor(style: Style, hasEdition: boolean) {
    this.#isEdition = hasEdition
    this.#style = style
    this.#isCanonical = style === 'identity' || style === 'normalized'
  }

  /** Java's clients count a map entry only if it is spelled out, so such a text stays as it is. */
  readonly #bodyOf: BodyOf = ({ body }) =>
    body?.isSpelledOut && !this.#isCanonical ? undefined : body

  file(file: Tree.File): string {
    this.#line('head', `${this.#isEdition ? 'edition' : 'syntax'} = "${file.syntax}";`)
    if (file.package !== '') this.#line('head', `package ${file.package};`)
    for (const { name, modifier } of this.#imports(file.imports)) {
      this.#line('imports', `import ${modifier && `${modifier} `}${quote(name)};`)
    }
    this.#optionLines(file.options)
    this.#members(file, [])
    for (const service of file.services) this.#service(service)
    return `${this.#lines.join('\n')}\n`
  }

  #imports(imports: Tree.Import[]): Tree.Import[] {
    if (!this.#isCanonical) return imports
    const sorted = this.#style === 'normalized' ? sortedByName(imports, (it) => it.name) : imports
    // protoc wants the imports for options last.
    return sortedByName(sorted, (it) => (it.modifier === 'option' ? '~' : it.modifier))
  }

  #line(section: string, text: string): void {
    if (this.#section !== '' && this.#section !== section) this.#lines.push('')
    this.#section = section
    this.#lines.push(this.#indent + text)
    this.#length += this.#indent.length + text.length
    limitPrinted(this.#length)
  }

  #block(section: string, head: string, printBody: () => void): void {
    this.#line(section, `${head} {`)
    const [indent, count] = [this.#indent, this.#lines.length]
    this.#indent = `${indent}  `
    this.#section = ''
    printBody()
    this.#indent = indent
    this.#section = section
    if (this.#lines.length === count) this.#lines[count - 1] += '}'
    else this.#lines.push(`${indent}}`)
  }

  #options(options: Tree.Options): Tree.Option[] {
    if (this.#style === 'identity') return runtimeOptions(options)
    if (this.#style === 'normalized') return options.canonical ?? []
    if (this.#style === 'plain') return options.written
    return options.written.filter(({ path: [name = ''] }) => !/^\((?!\.?confluent\.)/.test(name))
  }

  #optionLines(options: Tree.Options, section = 'options'): void {
    for (const it of this.#options(options))
      this.#line(section, `option ${optionText(it, this.#indent)};`)
  }

  #typeName({ name, target }: Tree.TypeUse): string {
    return target && this.#isCanonical ? `.${placeOf(target).fullName}` : name
  }

  #members(scope: Tree.Scope, fields: readonly Tree.Field[]): void {
    const extensions = this.#style === 'withoutExtensions' ? [] : this.#byNumber(scope.extensions)
    const statements = arrange(
      scope.messages,
      this.#fieldStatements(fields),
      extensions,
      this.#bodyOf,
    )
    // Enums follow the last message, and so come before the extensions at the end.
    const end = statements.findLastIndex((it) => it.kind !== 'field' || !it.extendee) + 1
    this.#statements(statements.slice(0, end))
    for (const type of scope.enums) this.#enum(type)
    this.#statements(statements.slice(end))
  }

  #byNumber(fields: readonly Tree.Field[]): readonly Tree.Field[] {
    if (this.#style !== 'normalized') return fields
    return sortAround(fields, this.#bodyOf, (a, b) => a.number - b.number)
  }

  /** Confluent's server stores oneofs after the other fields, so their place makes no other schema. */
  #fieldStatements(fields: readonly Tree.Field[]): Statement[] {
    const statements = withOneofs(fields)
    if (!this.#isCanonical) return statements
    const ranks = new Map(statements.map((it) => [it, this.#rank(it)]))
    return sortAround(statements, this.#bodyOf, (a, b) => (ranks.get(a) ?? 0) - (ranks.get(b) ?? 0))
  }

  #rank(statement: Tree.Field | OneofBlock): number {
    const [base, fields] =
      statement.kind === 'oneof' ? [2 ** 32, statement.fields] : [0, [statement]]
    if (this.#style !== 'normalized') return base
    return base + fields.reduce((least, it) => Math.min(least, it.number), Infinity)
  }

  #statements(statements: readonly Statement[]): void {
    let extending: Tree.Field[] = []
    for (const [index, it] of statements.entries()) {
      if (it.kind === 'message') this.#block('types', headOf(it), () => this.#message(it))
      else if (it.kind === 'oneof') this.#oneof(it)
      else if (it.extendee === undefined) this.#field(it)
      else {
        extending.push(it)
        const next = statements[index + 1]
        const name = this.#typeName(it.extendee)
        if (next?.kind === 'field' && next.extendee && this.#typeName(next.extendee) === name)
          continue
        const fields = extending
        this.#block('extends', `extend ${name}`, () =>
          fields.forEach((field) => this.#field(field)),
        )
        extending = []
      }
    }
  }

  #message(message: Tree.Message): void {
    this.#reserved(message, FIELD_NUMBER_MAX)
    this.#optionLines(message.options)
    for (const range of this.#style === 'withoutExtensions'
      ? []
      : this.#ranges(message.extensionRanges)) {
      const options = bracketedText(this.#options(range.options), this.#indent)
      this.#line('extensions', `extensions ${rangeText(range, FIELD_NUMBER_MAX)}${options};`)
    }
    this.#members(message, message.fields)
  }

  #ranges<Range extends Tree.Range>(ranges: Range[]): Range[] {
    return this.#style === 'normalized' ? ranges.toSorted((a, b) => a.first - b.first) : ranges
  }

  #reserved({ reservedRanges, reservedNames }: Tree.Reserving, max: number): void {
    const names = this.#style === 'normalized' ? reservedNames.toSorted() : reservedNames
    const numbers = this.#ranges(reservedRanges).map((it) => rangeText(it, max))
    for (const items of [numbers, this.#isEdition ? names : names.map(quote)]) {
      if (items.length > 0) this.#line('reserved', `reserved ${items.join(', ')};`)
    }
  }

  #oneof({ oneof, fields }: OneofBlock): void {
    this.#block('oneofs', `oneof ${oneof.name}`, () => {
      this.#optionLines(oneof.options)
      for (const field of this.#byNumber(fields)) this.#field(field)
    })
  }

  #field(field: Tree.Field): void {
    const body = this.#bodyOf(field)
    const label = field.label && `${field.label} `
    const end = ` = ${field.number}${bracketedText(this.#fieldOptions(field), this.#indent)}`
    if (body === undefined) {
      this.#line('fields', `${label}${this.#typeName(field.type)} ${field.name}${end};`)
    } else if (field.isGroup) {
      this.#block('fields', `${label}group ${body.name}${end}`, () => this.#message(body))
    } else {
      const types = body.fields.map((it) => this.#typeName(it.type))
      this.#line('fields', `map<${types.join(', ')}> ${field.name}${end};`)
    }
  }

  #fieldOptions(field: Tree.Field): Tree.Option[] {
    const { jsonName, defaultValue } = field
    const options = [...this.#options(field.options)]
    const add = (name: string, value: Tree.Literal): number =>
      options.push({ line: 0, path: [name], value })
    // Two names of an enum may have one number, and a descriptor keeps the name.
    const isRespelled = this.#isCanonical && defaultValue !== undefined && !field.type.target
    if (field.default) add('default', isRespelled ? literalOf(field, defaultValue) : field.default)
    if (
      jsonName !== undefined &&
      !(this.#isCanonical && jsonName === defaultJsonName(field.name))
    ) {
      add('json_name', { kind: 'string', bytes: bytesOf(jsonName) })
    }
    return options
  }

  #enum(type: Tree.Enum): void {
    // The first value is the default, so it stays the first.
    const rest = type.values.slice(1)
    if (this.#style === 'normalized') rest.sort((a, b) => a.number - b.number)
    this.#block('types', headOf(type), () => {
      this.#reserved(type, INT32_MAX)
      this.#optionLines(type.options, 'values')
      for (const { name, number, options } of [...type.values.slice(0, 1), ...rest]) {
        this.#line(
          'values',
          `${name} = ${number}${bracketedText(this.#options(options), this.#indent)};`,
        )
      }
    })
  }

  #service(service: Tree.Service): void {
    const argument = (it: Tree.Method['input']): string =>
      `(${it.isStream ? 'stream ' : ''}${this.#typeName(it)})`
    this.#block('services', `service ${service.name}`, () => {
      this.#optionLines(service.options)
      for (const { name, input, output, options } of service.methods) {
        const head = `rpc ${name} ${argument(input)} returns ${argument(output)}`
        if (this.#options(options).length === 0) this.#line('methods', `${head};`)
        else this.#block('methods', head, () => this.#optionLines(options))
      }
    })
  }
}

function headOf({ visibility, kind, name }: Tree.Message | Tree.Enum): string {
  return `${visibility && `${visibility} `}${kind} ${name}`
}

function rangeText({ first, last }: Tree.Range, max: number): string {
  return first === last ? String(first) : `${first} to ${last === max ? 'max' : last}`
}
