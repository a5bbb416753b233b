/** Finds the product's flushes, and gives each a switch that deletes it. */
import { globSync } from 'node:fs'
import { parseAst } from 'rolldown/parseAst'
import { Visitor } from 'rolldown/utils'
import { projectRoot } from '../../test/harness/processes.ts'
import { textOf, whileChanged } from '../conditions/mistakes.ts'

export interface Flush {
  /** Its file and its text, which stay the same when lines move. */
  readonly name: string
  readonly file: string
  readonly line: number
  /** Where its expression begins and ends in the file's text. */
  readonly start: number
  readonly end: number
  /** The expression that takes its place. */
  readonly deleted: string
  /** A comment just above it says why no test can see it. */
  readonly isExplained: boolean
}

/** Calls that flush a file or a directory, or ask for that. */
const FLUSHES =
  /(^|[.#])(sync([A-Z]\w*)?|f(data)?sync(Sync)?|whenDurable|flush(Group|Fully\w*|ForClose|Until|WithProducers)|advanceAckableOffset|enqueueDirectorySyncBarrier)$|(log|partition\w*)\.flush$/
/** These only schedule or list the flushes that they are given, or do other work as well. */
const NO_FLUSHES = /(device\.sync|indexes\.sync|segment\.syncIndexes|syncAndRecheck)$/
/** In these places, to sync is to catch up with a log or to join a group. */
const OTHER_SYNCS = /^src\/(client|broker\/coordinators|libraries\/(queue|replicated-log))\//
const NOT_PRODUCT = /\.(test|fixture|suite)\.ts$|^src\/(foundation\/simulated|app\/testing)\//
const EXPLANATION = /\/\/ No test can see this flush.*\n( *\/\/.*\n)*.*$/

export function findFlushes(): Flush[] {
  return globSync('src/**/*.ts', { cwd: projectRoot })
    .filter((file) => !NOT_PRODUCT.test(file))
    .toSorted()
    .flatMap(flushesOf)
}

function flushesOf(file: string): Flush[] {
  const text = textOf(file)
  if (!/\bf?(data)?sync|flush|whenDurable|AckableOffset|SyncBarrier/.test(text)) return []
  const sourceOf = ({ start, end }: Pick<Flush, 'start' | 'end'>): string => text.slice(start, end)
  const flushes: Flush[] = []
  const add = ({ start, end }: Pick<Flush, 'start' | 'end'>, what: string, deleted: string) => {
    const prefix = `${file}: ${what} #`
    const name = `${prefix}${1 + flushes.filter((it) => it.name.startsWith(prefix)).length}`
    const before = text.slice(0, start)
    const line = before.split('\n').length
    flushes.push({ name, file, line, start, end, deleted, isExplained: EXPLANATION.test(before) })
  }
  new Visitor({
    CallExpression(call) {
      const callee = sourceOf(call.callee).replaceAll(/\n */g, '')
      if (!FLUSHES.test(callee) || NO_FLUSHES.test(callee)) return
      if (OTHER_SYNCS.test(file) && /sync(?!Directory)/.test(callee)) return
      if (/\bf(data)?sync$/.test(callee)) add(call.callee, callee, '(_, done) => done(null)')
      else add(call, callee, 'Promise.resolve()')
    },
    Property(property) {
      const option = sourceOf(property)
      if (/^(sync|flush): true$/.test(option)) add(property.value, option, 'false')
    },
    MemberExpression(member) {
      if (sourceOf(member) === 'constants.O_DSYNC') add(member, 'O_DSYNC', '0')
    },
  }).visit(parseAst(text, { lang: 'ts' }))
  return flushes
}

/**
 * The environment carries the switches, so they also reach new threads and child processes. Code that
 * repeats a deleted flush until it has worked would never end, so the switch throws at last.
 */
const SWITCH = `
function flushSwitch(index) {
  const { FLUSH_TRIAL: trial, FLUSHES_DELETED: list, FLUSHES_REACHED: notes } = process.env
  if (trial === undefined) return false
  if (globalThis.flushTrial?.trial !== trial) globalThis.flushTrial = { trial, counts: [] }
  const { counts } = globalThis.flushTrial
  counts[index] = (counts[index] ?? 0) + 1
  if (counts[index] === 1) process.getBuiltinModule('node:fs').appendFileSync(notes, index + '\\n')
  if (!list.includes(',' + index + ',')) return false
  if (counts[index] > 20_000) throw new Error('A deleted flush is repeated without end')
  return true
}
function flushOutcome(value) { return value }
`

/** A flush is deleted while `FLUSHES_DELETED` has its index between commas. */
export function whileSwitched<T>(flushes: readonly Flush[], work: () => Promise<T>): Promise<T> {
  const switches = flushes.flatMap(({ file, start, end, deleted }, index) => [
    // A bare bracket at the start of a line would continue the line before it.
    { file, at: start, text: `flushOutcome(flushSwitch(${index}) ? ${deleted} : ` },
    { file, at: end, text: ')' },
  ])
  const files = [...new Set(flushes.map(({ file }) => file))]
  const functions = files.map((file) => ({ file, at: textOf(file).length, text: SWITCH }))
  return whileChanged([...switches, ...functions], work)
}
