/** Completes a file that was just read: resolves its types, and interprets its options and defaults. */
import { assert } from '#foundation/base'
import { Effort } from '../format.ts'
import type { Strictness } from '../format.ts'
import { interpret } from './interpret-options.ts'
import { foldBodies } from './layout.ts'
import { declare, Names } from './names.ts'
import { decodeValues } from './option-bytes.ts'
import { scalarOf, SCALARS } from './scalars.ts'
import { canonicalOptions } from './spell-options.ts'
import { quote } from './strings.ts'
import { allMessages, messageOf, placeOf, refuse } from './tree.ts'
import type * as Tree from './tree.ts'

/** The files that a schema could import. */
export interface Library {
  get(name: string): Tree.File | undefined
  all(): Tree.File[]
  /** `descriptor.proto`, which defines the options. Undefined while that file itself is linked. */
  readonly standard: Tree.File | undefined
}

export function link(file: Tree.File, library: Library, strictness: Strictness): void {
  declare(file)
  const linker = new Linker(file, library, strictness)
  if (strictness === 'new') linker.checkNoneIsImported()
  const scopes: Array<[Tree.Scope & { fields?: Tree.Field[] }, string]> = [[file, file.package]]
  for (const message of allMessages(file)) {
    scopes.push([message, placeOf(message).fullName])
    for (const field of message.fields) field.owner = message
  }
  for (const [{ fields = [], extensions }, scope] of scopes) {
    for (const field of [...fields, ...extensions]) linker.field(field, scope)
  }
  for (const method of file.services.flatMap((it) => it.methods)) {
    linker.message(method.input, file.package, method)
    linker.message(method.output, file.package, method)
  }
  // An option may have a type of this very file, so the options come after all types.
  const sites = [...optionSites(file)].filter(([it]) => it.bytes || it.written.length > 0)
  for (const site of sites) linker.options(...site)
  for (const [options, , scope] of sites) linker.spell(options, scope)
  for (const [scope] of scopes) foldBodies(scope)
}

type Site = [options: Tree.Options, kind: string, scope: string]

function* optionSites(file: Tree.File): Generator<Site> {
  yield [file.options, 'File', file.package]
  yield* sitesIn(file, file.package)
  for (const service of file.services) {
    yield [service.options, 'Service', file.package]
    for (const method of service.methods) yield [method.options, 'Method', file.package]
  }
  for (const message of allMessages(file)) {
    const scope = placeOf(message).fullName
    yield* sitesIn(message, scope)
    for (const field of message.fields) yield [field.options, 'Field', scope]
    for (const oneof of message.oneofs) yield [oneof.options, 'Oneof', scope]
    for (const range of message.extensionRanges) yield [range.options, 'ExtensionRange', scope]
  }
}

function* sitesIn({ messages, extensions, enums }: Tree.Scope, scope: string): Generator<Site> {
  for (const message of messages) yield [message.options, 'Message', scope]
  for (const field of extensions) yield [field.options, 'Field', scope]
  for (const type of enums) {
    yield [type.options, 'Enum', scope]
    for (const value of type.values) yield [value.options, 'EnumValue', scope]
  }
}

class Linker {
  readonly #file: Tree.File
  readonly #library: Library
  readonly #strictness: Strictness
  readonly #effort = new Effort()
  readonly #visible: Set<Tree.File>
  readonly #names: Names
  #everything: Names | undefined

  constructor(file: Tree.File, library: Library, strictness: Strictness) {
    this.#file = file
    this.#library = library
    this.#strictness = strictness
    this.#visible = this.#visibleFiles()
    this.#names = new Names(this.#visible, this.#effort, true)
  }

  /** The file itself, its imports, and what those pass on with `import public`. */
  #visibleFiles(): Set<Tree.File> {
    const visible = new Set([this.#file])
    for (const file of visible) {
      for (const it of file.imports) {
        if (file !== this.#file && it.modifier !== 'public') continue
        const imported = this.#library.get(it.name)
        if (imported) visible.add(imported)
        else if (file === this.#file && this.#strictness === 'new') {
          refuse(
            it,
            `the import ${quote(it.name.slice(0, 200))} is unknown: register that file, and name it in references`,
          )
        }
      }
    }
    return visible
  }

  checkNoneIsImported(): void {
    for (const other of this.#visible) {
      for (const name of other === this.#file ? [] : other.declared.keys()) {
        const own = this.#file.declared.get(name)
        if (own) refuse(own, `${name} is declared here and in the import ${quote(other.name)}`)
      }
    }
  }

  field(field: Tree.Field, scope: string): void {
    field.file = this.#file
    if (!SCALARS.has(field.type.name)) field.type.target = this.#type(field.type.name, scope, field)
    if (field.extendee) this.message(field.extendee, scope, field)
    const value = field.default && !messageOf(field) ? scalarOf(field, field.default) : undefined
    if (value !== undefined) field.defaultValue = value
  }

  message(use: Tree.TypeUse, scope: string, user: Tree.Element): void {
    use.target = this.#type(use.name, scope, user)
    if (use.target?.kind === 'enum')
      refuse(user, `${user.name} needs a message, but ${use.name} is an enum`)
  }

  #type(name: string, scope: string, user: Tree.Element): Tree.TypeUse['target'] {
    const visible = this.#names.type(name, scope)
    if (visible) return visible
    // Confluent's server also finds types that protoc would not, and may have stored such a schema.
    this.#everything ??= new Names([...this.#visible, ...this.#library.all()], this.#effort, false)
    const type = this.#everything.type(name, scope)
    const unknown = `the type ${name} of ${user.name} is unknown`
    if (type === undefined) {
      // Records can do without the types that they do not use.
      if (this.#strictness === 'records') return this.#everything.typeEndingIn(name)
      refuse(user, `${unknown}: declare it, or import its file and name that in references`)
    }
    const { file, fullName } = placeOf(type)
    const isImported = this.#visible.has(file)
    if (this.#strictness === 'new') {
      const remedy = isImported
        ? `an inner name hides it, so write .${fullName}`
        : `add import ${quote(file.name)};`
      refuse(user, `${unknown}: ${remedy}`)
    }
    if (!isImported) this.#file.impliedImports.add(file.name)
    return type
  }

  options(options: Tree.Options, kind: string, scope: string): void {
    const type = (this.#library.standard ?? this.#file).declared.get(
      `google.protobuf.${kind}Options`,
    )
    assert(type?.kind === 'message', 'descriptor.proto defines every kind of options')
    const context = { names: this.#names, scope, isStored: this.#strictness !== 'new' }
    const values = options.bytes ? decodeValues(options.bytes, type, this.#names) : new Map()
    options.values = values
    options.unknown = options.written.filter((it) => !interpret(it, type, values, context))
  }

  spell(options: Tree.Options, scope: string): void {
    options.canonical = canonicalOptions(options, (extension) => {
      const { fullName } = placeOf(extension)
      return this.#names.extension(fullName, scope) === extension ? fullName : `.${fullName}`
    })
    if (options.bytes) options.written = options.canonical
  }
}
