/** The reference page of a library, from its declarations and their comments. */
import { present } from '#foundation/base'
import { code } from '../markdown.ts'
import type { Declaration, Export } from './declarations.ts'
import { checkTypesExported, pageNameOf } from './libraries.ts'
import type { Library } from './libraries.ts'

const SECTIONS = { value: 'Functions and constants', class: 'Classes', type: 'Types' }

/** @param first the calls that open, each with what it returns. The other exports follow by name. */
export function libraryPage(
  library: Library,
  introduction: string,
  first: readonly string[] = [],
): string {
  checkTypesExported(library)
  const named = (name: string): Export =>
    present(
      library.exports.find((it) => it.name === name),
      `highwater/${library.name} exports ${name}`,
    )
  const others = library.exports
    .filter(({ name }) => !first.includes(name))
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en'))
  const sections = [
    { title: 'Start here', exports: first.map(named) },
    ...Object.entries(SECTIONS).map(([kind, title]) => ({
      title,
      exports: others.filter((it) => it.kind === kind),
    })),
  ].filter(({ exports }) => exports.length > 0)
  const contents = sections.map(
    ({ title, exports }) => `- ${title}: ${exports.map((it) => link(library, it.name)).join(', ')}`,
  )
  return paragraphs(
    `# highwater/${library.name}`,
    introduction,
    contents.join('\n'),
    ...sections.flatMap(({ title, exports }) => [
      `## ${title}`,
      ...exports.map((it) => exportSection(library, it)),
    ]),
  )
}

export function exportSection(library: Library, exported: Export): string {
  const { name, declarations, members, inherited, uses } = exported
  const links = [...uses].filter((it) => it !== name).map((it) => link(library, it))
  return paragraphs(
    `### ${name}`,
    ...declarations.flatMap(({ signature, comment }) => [block(signature), prose(comment)]),
    inherited.length === 0 ? '' : `Inherits ${[...new Set(inherited)].map(code).join(', ')}.`,
    ...members.map(listItem),
    links.length === 0 ? '' : `Uses ${links.join(', ')}.`,
  )
}

function link({ exports, buildsOn = '' }: Library, name: string): string {
  const page = exports.some((it) => it.name === name) ? '' : `${pageNameOf(buildsOn)}.md`
  return `[${code(name)}](${page}#${name.toLowerCase()})`
}

function listItem({ signature, comment }: Declaration): string {
  const head = signature.includes('\n')
    ? paragraphs(code(signature.replace(/[(<:].*/s, '')), block(signature.replaceAll('\n  ', '\n')))
    : code(signature.replace(/^(\w+\?: [^=]*) \| undefined$/, '$1'))
  return `- ${paragraphs(head, prose(comment)).replaceAll(/\n(?=.)/g, '\n  ')}`
}

/** The word `signature` tells the manual's tests that this is no example to compile. */
function block(signature: string): string {
  return `\`\`\`ts signature\n${signature}\n\`\`\``
}

function prose(comment: string): string {
  return comment
    .replaceAll(/\{@link\s+([^}]+)\}/g, '`$1`')
    .replaceAll(/^@param (\w+)/gm, '- `$1`:')
    .replaceAll(/^@throws/gm, 'Throws')
    .replaceAll(/^@deprecated/gm, '**Deprecated.**')
    .replaceAll(/(?<![\w/`])docs\/([\w/-]+\.md)/g, '[$1](../$1)')
}

function paragraphs(...texts: string[]): string {
  return texts.filter((text) => text !== '').join('\n\n')
}
