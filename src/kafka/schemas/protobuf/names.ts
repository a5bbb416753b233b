/**
 * Resolves names to their declarations, by Protobuf's scoping rules
 * (protobuf.com/docs/language-spec#reference-resolution).
 */
import type { Effort } from '../format.ts'
import { joinName, NAME_LENGTH_MAX, placeOf, refuse } from './tree.ts'
import type { Declaration, Enum, Field, File, Message, Scope } from './tree.ts'

/** Looking up a name costs one step for this many characters. */
const CHARACTERS_IN_A_STEP = 32

/** Gives each type and extension of the file its place. Of two with one name, the first counts. */
export function declare(file: File, scope: Scope = file, prefix = ''): void {
  for (const declaration of [...scope.messages, ...scope.enums, ...scope.extensions]) {
    const localName = joinName(prefix, declaration.name)
    const fullName = joinName(file.package, localName)
    if (`.${fullName}`.length > NAME_LENGTH_MAX) {
      refuse(
        declaration,
        `the full name of ${declaration.name} has over ${NAME_LENGTH_MAX} characters`,
      )
    }
    declaration.place = { file, localName, fullName }
    if (!file.declared.has(fullName)) file.declared.set(fullName, declaration)
    if (declaration.kind === 'message') declare(file, declaration, localName)
  }
}

/** What some files declare. Where two of them declare one name, the earlier file counts. */
export class Names {
  readonly #declared = new Map<string, Declaration>()
  readonly #packages = new Set<string>()
  readonly #effort: Effort
  readonly #isStrict: boolean
  #byNumber: Map<string, Field> | undefined

  /**
   * @param isStrict protoc looks for `a.B` only in the innermost `a`. Confluent's server goes on
   *   outwards if that has no `B`.
   */
  constructor(files: Iterable<File>, effort: Effort, isStrict: boolean) {
    this.#effort = effort
    this.#isStrict = isStrict
    for (const file of files) {
      for (const [name, it] of file.declared)
        if (!this.#declared.has(name)) this.#declared.set(name, it)
      for (let name = file.package; name !== ''; name = outer(name)) this.#packages.add(name)
    }
  }

  /** @param scope the full name of the message or package in which the name is written */
  type(name: string, scope: string): Message | Enum | undefined {
    return this.#find(name, scope, (it) => it.kind !== 'field')
  }

  /** For a name that no scope around it has. protobufjs then looks into all others, and files rely on that. */
  typeEndingIn(name: string): Message | Enum | undefined {
    this.#effort.spend(this.#declared.size)
    for (const [fullName, it] of this.#declared) {
      if (it.kind !== 'field' && fullName.endsWith(`.${name}`)) return it
    }
    return undefined
  }

  extension(name: string, scope: string): Field | undefined {
    return this.#find(name, scope, (it) => it.kind === 'field')
  }

  /** Only after the types of all files are resolved. */
  extensionNumbered(message: Message, number: number): Field | undefined {
    if (this.#byNumber === undefined) {
      this.#byNumber = new Map()
      for (const it of this.#declared.values()) {
        if (it.kind !== 'field' || it.extendee?.target === undefined) continue
        this.#byNumber.set(`${placeOf(it.extendee.target).fullName} ${it.number}`, it)
      }
    }
    return this.#byNumber.get(`${placeOf(message).fullName} ${number}`)
  }

  #find<Found extends Declaration>(
    name: string,
    innermost: string,
    fits: (found: Declaration) => found is Found,
  ): Found | undefined {
    const isAbsolute = name.startsWith('.')
    const relative = isAbsolute ? name.slice(1) : name
    const [first = ''] = relative.split('.', 1)
    for (let scope = isAbsolute ? '' : innermost; ; scope = outer(scope)) {
      this.#effort.spend(Math.ceil((scope.length + name.length) / CHARACTERS_IN_A_STEP))
      const found = this.#declared.get(joinName(scope, relative))
      if (found !== undefined && fits(found)) return found
      if (scope === '') return undefined
      if (this.#isStrict && first !== relative && this.#holdsNames(joinName(scope, first))) {
        return undefined
      }
    }
  }

  #holdsNames(name: string): boolean {
    return this.#packages.has(name) || (this.#declared.get(name)?.kind ?? 'field') !== 'field'
  }
}

function outer(scope: string): string {
  return scope.slice(0, Math.max(0, scope.lastIndexOf('.')))
}
