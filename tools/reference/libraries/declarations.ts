/**
 * Reads the exports of an entry point. The compiler says which members a type has, and what a name
 * refers to. The text comes from the source, which keeps the aliases that the compiler would expand.
 */
import * as ast from 'typescript/ast'
import { SymbolFlags } from 'typescript/sync'
import type { Checker, Project, Symbol as TypeSymbol } from 'typescript/sync'

import { present } from '#foundation/base'

export interface Declaration {
  readonly signature: string
  readonly comment: string
}

export interface Export {
  readonly name: string
  readonly kind: 'value' | 'class' | 'type'
  /** A function has one for each overload. */
  readonly declarations: readonly Declaration[]
  /** With those that it inherits from types that are not exported. */
  readonly members: readonly Declaration[]
  /** The names of the members that it inherits from exported types. */
  readonly inherited: readonly string[]
  /** The exported types that the signatures name. */
  readonly uses: ReadonlySet<string>
  /** The other types of ours that they name, each with its file. */
  readonly unexported: ReadonlySet<string>
}

/** The name under which each symbol is exported. */
export type Names = ReadonlyMap<TypeSymbol, string>

export function exportsOf({ program, checker }: Project, path: string): [TypeSymbol, string][] {
  const module = checker.getSymbolAtLocation(present(program.getSourceFile(path), path))
  return checker
    .getExportsOfModule(present(module, path))
    .map((symbol) => [targetOf(checker, symbol), symbol.name])
}

/** Reads one export. */
export class ExportReader {
  readonly #checker: Checker
  readonly #names: Names
  readonly #uses = new Set<string>()
  readonly #unexported = new Set<string>()
  /** What the type parameters of the unexported base types stand for. */
  readonly #arguments = new Map<TypeSymbol | undefined, ast.Node | undefined>()

  constructor(checker: Checker, names: Names) {
    this.#checker = checker
    this.#names = names
  }

  read(symbol: TypeSymbol, name: string): Export {
    const nodes = nodesOf(symbol)
    const node = present(nodes[0], `${name} has a declaration`)
    const isType = (symbol.flags & SymbolFlags.Type) !== 0
    const kind = ast.isClassDeclaration(node) ? 'class' : isType ? 'type' : 'value'
    const common = { name, kind, uses: this.#uses, unexported: this.#unexported } as const
    if (!this.#hasMembers(node)) {
      const keyword = isType ? 'type' : ast.isFunctionDeclaration(node) ? 'function' : 'const'
      const declarations = nodes.map((it) => this.#declaration(it, `${keyword} ${name}`))
      return { ...common, declarations, members: [], inherited: [] }
    }
    const bases = this.#namedBases(node)
    const parameters = node.typeParameters?.map((it) => this.#text(it)).join(', ')
    const signature =
      `${kind === 'class' ? kind : 'interface'} ${name}` +
      (parameters === undefined ? '' : `<${parameters}>`) +
      (bases.length === 0 ? '' : ` extends ${bases.map((it) => this.#text(it)).join(', ')}`)
    const declarations = [{ signature, comment: commentOf(node) }]
    const inherited = bases
      .map((it) => present(this.#checker.getTypeAtLocation(it), `${name} has its base types`))
      .flatMap((type) => this.#checker.getPropertiesOfType(type))
      .filter(isOurs)
    return {
      ...common,
      declarations,
      members: this.#members(symbol, node, inherited),
      inherited: inherited.flatMap(nodesOf).flatMap((it) => partsOf(it).name?.getText() ?? []),
    }
  }

  /** An alias counts if it only renames an interface that is not exported. */
  #hasMembers(node: ast.Node): node is ObjectDeclaration {
    if (!ast.isTypeAliasDeclaration(node)) return isObjectDeclaration(node)
    if (!ast.isTypeReferenceNode(node.type)) return false
    const target = this.#symbolAt(node.type.typeName)
    return this.#isUnexported(target) && (target.flags & SymbolFlags.Interface) !== 0
  }

  /** The nearest base types that a program can name. */
  #namedBases(node: ObjectDeclaration): ast.Node[] {
    const bases: readonly ast.Node[] = ast.isTypeAliasDeclaration(node)
      ? [node.type]
      : (node.heritageClauses ?? []).flatMap(({ types }) => [...types])
    return bases.flatMap((base) => this.#namedBasesThrough(base))
  }

  #namedBasesThrough(base: ast.Node): ast.Node[] {
    if (!ast.isTypeReferenceNode(base) && !ast.isExpressionWithTypeArguments(base)) return []
    const symbol = this.#symbolAt(ast.isTypeReferenceNode(base) ? base.typeName : base.expression)
    if (!isOurs(symbol) && symbol.flags & SymbolFlags.TypeAlias) {
      // `Omit` and its like change the members, so all of them are listed.
      for (const argument of base.typeArguments ?? []) this.#namedBasesThrough(argument)
      return []
    }
    const node = isOurs(symbol) ? nodesOf(symbol).find(isObjectDeclaration) : undefined
    if (node === undefined) return [base]
    node.typeParameters?.forEach(({ name, defaultType }, index) =>
      this.#arguments.set(this.#symbolAt(name), base.typeArguments?.[index] ?? defaultType),
    )
    const further = this.#namedBases(node)
    return this.#names.has(symbol) ? [base] : further
  }

  #members(symbol: TypeSymbol, node: ObjectDeclaration, inherited: TypeSymbol[]): Declaration[] {
    const checker = this.#checker
    const listed = new Set(inherited.flatMap(nodesOf))
    const own: readonly ast.Node[] = ast.isTypeAliasDeclaration(node) ? [] : node.members
    const members = own
      .filter((it) => partsOf(it).name === undefined)
      .map((it) => this.#declaration(it, ''))
    for (const property of checker.getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))) {
      if (!isOurs(property) || property.name.includes('#')) continue
      for (const member of nodesOf(property).filter((it) => !listed.has(it))) {
        listed.add(member)
        const prefix = ast.isGetAccessorDeclaration(member) ? 'get ' : ''
        const mark = property.flags & SymbolFlags.Optional ? '?' : ''
        members.push(
          this.#declaration(member, `${prefix}${partsOf(member).name?.getText()}${mark}`),
        )
      }
    }
    return members
  }

  /** `head`, and what follows the name of the declaration, without its body or value. */
  #declaration(node: ast.Node, head: string): Declaration {
    const { name, type, body } = partsOf(node)
    const isVariable = ast.isVariableDeclaration(node)
    const end = type?.end ?? (isVariable ? name?.end : body?.pos)
    const rest = this.#text(node, name?.end, end).replace(/^\?/, '')
    const commented = isVariable ? node.parent.parent : node
    return { signature: head + rest, comment: commentOf(commented) }
  }

  /** The source of a node, in which each type has its exported name. */
  #text(node: ast.Node, start = node.getStart(), end = node.end): string {
    const { text } = node.getSourceFile()
    let result = ''
    let position = start
    const visit = (child: ast.Node): void => {
      if (child.end <= start || child.pos >= end) return
      if (!isTypeName(child)) return child.forEachChild(visit)
      result += text.slice(position, child.getStart()) + this.#nameAt(child)
      position = child.end
    }
    visit(node)
    return result + text.slice(position, end)
  }

  #nameAt(node: ast.Node): string {
    const symbol = this.#symbolAt(node)
    const argument = this.#arguments.get(symbol)
    if (argument !== undefined) return this.#text(argument)
    const name = this.#names.get(symbol)
    if (name !== undefined) this.#uses.add(name)
    if (this.#isUnexported(symbol))
      this.#unexported.add(`${symbol.name} (${symbol.declarations[0]?.path})`)
    return name ?? node.getText()
  }

  #isUnexported(symbol: TypeSymbol): boolean {
    return isOurs(symbol) && !this.#names.has(symbol) && !(symbol.flags & SymbolFlags.TypeParameter)
  }

  #symbolAt(node: ast.Node): TypeSymbol {
    return targetOf(this.#checker, present(this.#checker.getSymbolAtLocation(node), node.getText()))
  }
}

type ObjectDeclaration = ast.InterfaceDeclaration | ast.ClassDeclaration | ast.TypeAliasDeclaration

function isObjectDeclaration(node: ast.Node): node is ObjectDeclaration {
  return (
    ast.isInterfaceDeclaration(node) ||
    ast.isClassDeclaration(node) ||
    ast.isTypeAliasDeclaration(node)
  )
}

function isTypeName(node: ast.Node): boolean {
  const { parent } = node
  if (ast.isTypeReferenceNode(parent)) return parent.typeName === node
  if (ast.isTypeQueryNode(parent)) return parent.exprName === node
  return ast.isExpressionWithTypeArguments(parent) && parent.expression === node
}

function partsOf(node: ast.Node): Partial<Record<'name' | 'type' | 'body', ast.Node>> {
  return node as object
}

function targetOf(checker: Checker, symbol: TypeSymbol): TypeSymbol {
  return symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
}

function isOurs({ declarations: [first] }: TypeSymbol): boolean {
  return first !== undefined && !first.path.endsWith('.d.ts')
}

/** The declarations of a symbol, without the implementation that follows overloads. */
function nodesOf(symbol: TypeSymbol): ast.Node[] {
  const nodes = symbol.declarations.flatMap((handle) => handle.resolve() ?? [])
  return nodes.filter((node, index) => index === 0 || partsOf(node).body === undefined)
}

function commentOf(node: ast.Node): string {
  const before = node.getSourceFile().text.slice(node.pos, node.getStart())
  const [, comment = ''] = [...before.matchAll(/\/\*\*(.*?)\*\//gs)].at(-1) ?? []
  return comment.replaceAll(/\n *\* ?/g, '\n').trim()
}
