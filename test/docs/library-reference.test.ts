/**
 * The libraries' pages miss nothing. `manual.test.ts` compares them with their generator. Here the
 * judge shares no code with its reader: it follows the resolved types, as the test of the releases does.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'

import { present } from '#foundation/base'
import {
  ENTRY_POINTS,
  pageNameOf,
  readLibraries,
} from '../../tools/reference/libraries/libraries.ts'
import { libraryPage } from '../../tools/reference/libraries/page.ts'
import { projectRoot, temporaryFolder } from '../harness/processes.ts'
import { describeEntryPoints } from '../package/released/describe.ts'
import type { Description, TypeId } from '../package/released/describe.ts'

const pageOf = (name: string): string =>
  readFileSync(join(projectRoot, `docs/reference/${pageNameOf(name)}.md`), 'utf8')

test.each(ENTRY_POINTS)('the entry point $name has a page', ({ name }) => {
  expect(pageOf(name)).toContain(`\n# highwater/${name}\n`)
})

test.for(ENTRY_POINTS.filter(({ name }) => name !== 'protocol'))(
  'the page of $name begins with the call that opens, and what that returns',
  ({ name }) => {
    const [, call = '', returned = ''] = pageOf(name).split('\n### ')
    expect(call).toMatch(/^(open|start)[A-Z]/)
    expect(call).toMatch(new RegExp(`\\): (Promise<)?${/^\w+/.exec(returned)?.[0]}\\b`))
  },
)

describe('the reference', { tags: 'ci' }, () => {
  // The protocol's page checks its own tables, and does not list the fields of the messages.
  const libraries = ENTRY_POINTS.filter(({ name }) => name !== 'protocol')
  let description: Description

  beforeAll(async () => {
    const entries = libraries.map(({ name, source }) => ({ name, code: source, types: source }))
    description = await describeEntryPoints(entries, join(projectRoot, 'src'))
  })

  /** The members of a type, or the strings of a union. */
  function namesIn(id: TypeId): string[] {
    const shape = present(description.shapes[id], 'The type is described')
    if (shape.kind === 'union') return shape.of.flatMap(namesIn)
    if (shape.kind === 'named') return /(?<=^")\w+/.exec(shape.name) ?? []
    // One sentence covers the former names of a disk's methods.
    return Object.keys(shape.members).filter((name) => /^\w+(?<!Later)$/.test(name))
  }

  describe.each(libraries)('of $name', ({ name: library }) => {
    const exportsIn = (ids: Record<string, TypeId>): [string, TypeId][] =>
      Object.entries(ids)
        .filter(([key]) => key.startsWith(`${library}: `))
        .map(([key, id]) => [key.slice(library.length + 2), id])

    /** An export's section, with those of the types that it extends or stands for. */
    function sectionOf(name: string): string {
      if (name === 'ErrorName') return pageOf('protocol').replaceAll('`', "'")
      const [section = ''] = pageOf(library).split(`\n### ${name}\n`)[1]?.split('\n##') ?? []
      const head = section.split('```')[1]?.replaceAll(/\/\*.*?\*\//gs, '') ?? ''
      const named = new Set(head.match(/\b[A-Z]\w+/g))
      named.delete(name)
      return section + [...named].map(sectionOf).join('')
    }

    test('has every export', () => {
      const names = exportsIn({ ...description.values, ...description.types }).map(([name]) => name)
      const headings = pageOf(library).match(/(?<=^### ).*/gm)
      expect(headings?.toSorted()).toEqual(names.toSorted())
    })

    test('has every option, field and method under its type', () => {
      const missing = exportsIn(description.types).flatMap(([type, id]) => {
        const section = sectionOf(type)
        return namesIn(id)
          .filter(
            (name) => !new RegExp(`\\b${name}\\??[:(<]|${name} = |'${name}['.-]`).test(section),
          )
          .map((name) => `${type}.${name}`)
      })
      expect(missing).toEqual([])
    })

    test('explains every error code', () => {
      const types = exportsIn(description.types).filter(([name]) => name.endsWith('ErrorCode'))
      const text = types.map(([name]) => sectionOf(name)).join('')
      const codes = types.flatMap(([, id]) => namesIn(id))
      const isExplained = (code: string): boolean =>
        new RegExp(`^- [^:\n]*\\b${code}\\b.*: |\\*/\\s+\\| '${code}'`, 'm').test(text)
      expect(codes).not.toEqual([])
      expect(codes.filter((code) => !isExplained(code))).toEqual([])
    })
  })
})

describe('the generator', () => {
  function render(text: string): string {
    const folder = temporaryFolder('library')
    const [source, config] = [join(folder, 'index.ts'), join(folder, 'tsconfig.json')]
    writeFileSync(source, text)
    writeFileSync(config, JSON.stringify({ compilerOptions: { lib: ['es5'], types: [] } }))
    return readLibraries(config, [{ name: 'a', source }])
      .map((library) => libraryPage(library, ''))
      .join('')
  }

  test('refuses a signature with a type that is not exported', () => {
    const text = `type A = 1; type B = 2
      export function open(a: A): void {}
      export interface Options { nested: { b: B[] } }`
    expect(() => render(text)).toThrow(/A .* for open\n +B .* for Options$/)
  })

  test('shows inherited members with their comments, type arguments and exported names', () => {
    const page = render(`type Inner = 1
      interface Base<T> {
        /** Größe, in {@link Outer}. */
        kept: T[]
        omitted: T
      }
      export type { Inner as Outer }
      export interface Options extends Partial<Omit<Base<Inner>, 'omitted'>> {}`)
    expect(page).toContain('- `kept?: Outer[]`\n\n  Größe, in `Outer`.\n\nUses [`Outer`](#outer).')
    expect(page).not.toContain('omitted')
  })
})
