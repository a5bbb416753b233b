/** Picks conditions, and changes them in the sources for a while. */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Prng } from '#foundation/base'
import { onEnd, projectRoot } from '../../test/harness/processes.ts'

export interface Mistake {
  /** Counts from 1. */
  readonly number: number
  readonly file: string
  /** Where the condition begins and ends in the file's text. */
  readonly start: number
  readonly end: number
  readonly always: boolean
}

interface Insertion {
  readonly file: string
  readonly at: number
  readonly text: string
}

/** The modules take turns, so that the largest one does not get half of the mistakes. */
export function pickMistakes(modules: readonly string[], seed: number, count: number): Mistake[] {
  const prng = new Prng(seed)
  const conditions = modules.map(conditionsOf)
  return Array.from({ length: count }, (_, index) => {
    const left = conditions[index % modules.length] ?? []
    const [condition] = left.splice(prng.int(0, left.length - 1), 1)
    if (condition === undefined) throw new Error(`Cannot break ${count} conditions: too few exist`)
    return { ...condition, number: index + 1, always: prng.chance(0.5) }
  })
}

/** A pattern for the directory of a module. */
export function directoryOf(module: string): string {
  return module === 'client' ? 'src/client' : `src/*/${module}`
}

function conditionsOf(module: string): Array<Pick<Mistake, 'file' | 'start' | 'end'>> {
  const files = globSync(`${directoryOf(module)}/**/*.ts`, { cwd: projectRoot })
  return files
    .filter((file) => !/(\.test|\.fixture|invariants)\.ts$/.test(file))
    .toSorted()
    .flatMap((file) => {
      const text = textOf(file)
      return Array.from(text.matchAll(/^ *(?:\} else )?if \(/gm), (found) => {
        const start = found.index + found[0].length
        return { file, start, end: closingBracket(text, start) }
      })
    })
}

function closingBracket(text: string, start: number): number {
  let depth = 1
  // Brackets in a string, or behind a backslash in a regular expression, do not count.
  for (const { 0: token, index } of text.slice(start).matchAll(/'(?:\\.|[^'\n])*'|\\.|[()]/g)) {
    if (token === '(') depth += 1
    if (token === ')' && --depth === 0) return start + index
  }
  throw new Error(`The condition at ${start} has no end`)
}

export function textOf(file: string): string {
  return readFileSync(join(projectRoot, file), 'utf8')
}

export function describe({ file, start, end, always }: Mistake): string {
  const text = textOf(file)
  const line = text.slice(0, start).split('\n').length
  const condition = text.slice(start, end).replaceAll(/\s+/g, ' ').trim()
  return `${file}:${line}: \`${condition}\` is always ${always}`
}

/** The condition is still evaluated, because it may have effects. */
export function whileBroken<T>({ file, end, always }: Mistake, work: () => Promise<T>): Promise<T> {
  return whileChanged([{ file, at: end, text: `, ${always}` }], work)
}

/**
 * The conditions keep their values. Whenever a mistake would have changed one, a line with its number and
 * the time goes to `notes`, at most once in a millisecond. That also works in threads and child processes.
 */
export function whileWatched<T>(
  mistakes: readonly Mistake[],
  notes: string,
  work: () => Promise<T>,
): Promise<T> {
  const insertions = mistakes.flatMap(({ number, file, start, end, always }) => {
    const last = `globalThis.mistake${number}Ms`
    const append = `process.getBuiltinModule('node:fs').appendFileSync`
    const line = `'${number} ' + ${last} + '\\n'`
    const note = `${last} === (${last} = Date.now()) || ${append}(${JSON.stringify(notes)}, ${line})`
    return [
      { file, at: start, text: 'Boolean(' },
      { file, at: end, text: `) === ${always} ? ${always} : (${note}, ${!always})` },
    ]
  })
  return whileChanged(insertions, work)
}

export async function whileChanged<T>(insertions: Insertion[], work: () => Promise<T>): Promise<T> {
  const originals = new Map(insertions.map(({ file }) => [file, textOf(file)]))
  const restore = (): void => {
    for (const [file, text] of originals) writeFileSync(join(projectRoot, file), text)
  }
  const forget = onEnd(restore)
  try {
    for (const { file, at, text } of insertions.toSorted((a, b) => b.at - a.at)) {
      const before = textOf(file)
      writeFileSync(join(projectRoot, file), before.slice(0, at) + text + before.slice(at))
    }
    return await work()
  } finally {
    restore()
    forget()
  }
}
