/** Describes what a built package exports, with every type that a program can reach from there. */
import { mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { API, ObjectFlags, SignatureKind, SymbolFlags, TypeFlags } from 'typescript/sync'
import type { Checker, Symbol as TypeSymbol, Type } from 'typescript/sync'
import { present } from '#foundation/base'

/** An index into {@link Description.shapes}. */
export type TypeId = number

export interface Call {
  readonly isNew: boolean
  readonly parameters: readonly TypeId[]
  readonly requiredCount: number
  readonly result: TypeId
}

export interface ObjectShape {
  readonly kind: 'object'
  readonly name: string
  readonly members: Readonly<Record<string, readonly [type: TypeId, isOptional: boolean]>>
  readonly calls: readonly Call[]
}

export type Shape =
  | ObjectShape
  | { readonly kind: 'union'; readonly of: readonly TypeId[] }
  /** A primitive, a literal, or a type of JavaScript or Node with its arguments. */
  | { readonly kind: 'named'; readonly name: string; readonly of: readonly TypeId[] }

export interface Description {
  /** By entry point and name. A value is one that the JavaScript exports. A class is in both. */
  readonly values: Record<string, TypeId>
  readonly types: Record<string, TypeId>
  readonly shapes: readonly Shape[]
}

export const TYPE_ROOTS = [join(import.meta.dirname, '../../../node_modules/@types')]

export function describePackage(path: string): Promise<Description> {
  const root = realpathSync(path)
  return describeEntryPoints(entryPointsOf(root), join(root, 'dist'))
}

/** A type that is declared outside `ownFolder` is described only by its name. */
export async function describeEntryPoints(
  entries: readonly Record<'name' | 'code' | 'types', string>[],
  ownFolder: string,
): Promise<Description> {
  const folder = mkdtempSync(join(tmpdir(), 'highwater-types-'))
  const config = join(folder, 'tsconfig.json')
  const compilerOptions = {
    strict: true,
    module: 'nodenext',
    lib: ['esnext'],
    types: ['node'],
    typeRoots: TYPE_ROOTS,
  }
  writeFileSync(config, JSON.stringify({ compilerOptions, files: entries.map((it) => it.types) }))
  const api = new API({ cwd: folder })
  try {
    const [project] = api.createSnapshot({ openProjects: [config] }).getProjects()
    const { program, checker } = present(project, 'The project is open')
    const shapes = new Shapes(checker, ownFolder)
    const description: Description = { values: {}, types: {}, shapes: shapes.all }
    for (const { name, code, types } of entries) {
      const loaded = (await import(pathToFileURL(code).href)) as object
      const module = checker.getSymbolAtLocation(present(program.getSourceFile(types), types))
      for (const exported of checker.getExportsOfModule(present(module, types))) {
        const symbol =
          exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
        const key = `${name}: ${exported.name}`
        if (exported.name in loaded)
          description.values[key] = shapes.idOf(checker.getTypeOfSymbol(symbol))
        if (symbol.flags & SymbolFlags.Type)
          description.types[key] = shapes.idOf(checker.getDeclaredTypeOfSymbol(symbol))
      }
    }
    return description
  } finally {
    api.close()
    rmSync(folder, { recursive: true })
  }
}

function entryPointsOf(root: string) {
  const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    exports: Record<string, { import?: string | { default: string } }>
  }
  return Object.entries(manifest.exports).flatMap(([key, { import: target }]) => {
    if (target === undefined) return []
    const code = join(root, typeof target === 'string' ? target : target.default)
    return [{ name: key.slice('./'.length), code, types: code.replace(/js$/, 'd.ts') }]
  })
}

class Shapes {
  readonly all: Shape[] = []
  readonly #ids = new Map<number, TypeId>()
  readonly #checker: Checker
  readonly #dist: string

  constructor(checker: Checker, dist: string) {
    this.#checker = checker
    this.#dist = dist.toLowerCase()
  }

  readonly idOf = (type: Type | undefined): TypeId => {
    if (type === undefined || type.isErrorType()) throw new Error('Cannot resolve a type')
    const known = this.#ids.get(type.id)
    if (known !== undefined) return known
    const id = this.#ids.size
    this.#ids.set(type.id, id)
    this.all[id] = this.#shapeOf(type)
    return id
  }

  #shapeOf(type: Type): Shape {
    const checker = this.#checker
    const named = (name: string, of: readonly Type[] = []): Shape => ({
      kind: 'named',
      name,
      of: of.map(this.idOf),
    })
    if (type.isUnionType()) return { kind: 'union', of: type.getTypes().map(this.idOf) }
    // A type parameter stands for its constraint.
    if (type.flags & TypeFlags.InstantiableNonPrimitive) {
      const constraint = checker.getBaseConstraintOfType(type)
      return constraint === undefined ? named('unknown') : this.#shapeOf(constraint)
    }
    if (type.isIntersectionType()) return this.#objectOf(type, '')
    if (!type.isObjectType()) return named(checker.typeToString(type))
    const symbol = type.getSymbol()
    const isDeclared = type.objectFlags & (ObjectFlags.ClassOrInterface | ObjectFlags.Reference)
    if (isDeclared && (symbol === undefined || this.#isForeign(symbol))) {
      return named(
        symbol?.name ?? 'Tuple',
        type.isTypeReference() ? checker.getTypeArguments(type) : [],
      )
    }
    // The bundler numbers types that have the same name.
    return this.#objectOf(type, isDeclared ? (symbol?.name.replace(/\$\d+$/, '') ?? '') : '')
  }

  #objectOf(type: Type, name: string): ObjectShape {
    const checker = this.#checker
    const symbols = checker
      .getPropertiesOfType(type)
      .filter(
        (it) =>
          !it.name.includes('#') &&
          it.name !== 'prototype' &&
          (it.name.includes('@') || !this.#isForeign(it)),
      )
    const types = symbols.length === 0 ? [] : checker.getTypeOfSymbol(symbols)
    const members: Record<string, [TypeId, boolean]> = {}
    for (const [index, symbol] of symbols.entries()) {
      // A member whose key is a symbol has a number after its name.
      members[symbol.name.replace(/@\d+$/, '')] = [
        this.idOf(types[index]),
        (symbol.flags & SymbolFlags.Optional) !== 0,
      ]
    }
    for (const { keyType, valueType } of checker.getIndexInfosOfType(type)) {
      members[`[${checker.typeToString(keyType)}]`] = [this.idOf(valueType), true]
    }
    const calls = [SignatureKind.Call, SignatureKind.Construct]
      .flatMap((kind) => checker.getSignaturesOfType(type, kind))
      .map((signature) => {
        const parameters = signature.getParameters()
        return {
          isNew: signature.isConstruct,
          parameters: parameters.map((it) => this.idOf(checker.getTypeOfSymbol(it))),
          requiredCount: parameters.filter(isRequired).length,
          result: this.idOf(checker.getReturnTypeOfSignature(signature)),
        }
      })
    return { kind: 'object', name, members, calls }
  }

  #isForeign({ declarations: [first] }: TypeSymbol): boolean {
    return first !== undefined && !first.path.toLowerCase().startsWith(this.#dist)
  }
}

function isRequired(parameter: TypeSymbol): boolean {
  const node = parameter.valueDeclaration?.resolve() as
    | { questionToken?: unknown; dotDotDotToken?: unknown }
    | undefined
  return node?.questionToken === undefined && node?.dotDotDotToken === undefined
}
