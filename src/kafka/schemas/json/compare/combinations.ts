/**
 * Checks the compatibility of JSON Schemas that use `allOf`, `anyOf` or `oneOf`. The order of their
 * branches does not matter.
 */
import { present, someOf } from '#foundation/base'
import { excerpt } from '../excerpt.ts'
import type { Branch, Combination, Subschema } from '../shape.ts'
import { Matching } from './matching.ts'
import type { Finding, Judge, RejectedValue, Words } from './rule.ts'
import { allowed, demanded, describe, describePart, incomparable, replaced } from './wording.ts'

/** Each search for a branch that has no partner costs a pass over all others. */
const UNMATCHED_MAX = 5

/** For two shapes of which exactly one is a combination. One of its branches must do alone. */
export function* compareWithBranches(
  judge: Judge,
  writer: Subschema,
  reader: Subschema,
  combination: Combination,
): Generator<Finding> {
  const isReader = combination === reader.shape
  const plain = isReader ? writer : reader
  const { branches, kind } = combination
  const pairWith = ({ schema }: Branch): [Subschema, Subschema] =>
    isReader ? [writer, schema] : [schema, reader]
  // A reader may offer a choice, and a writer may fulfil more than is asked.
  const isOneEnough = branches.length === 1 || isReader !== (kind === 'allOf')
  judge.effort.spend(branches.length)
  if (isOneEnough && branches.some((branch) => judge.accepts(...pairWith(branch)))) return
  const closest = branches.find(({ schema }) => schema.shape.kind === plain.shape.kind)
  const others = branches.filter((branch) => branch !== closest)
  const refusal: RejectedValue = {
    kind: 'TYPE_CHANGED',
    words: () =>
      isOneEnough || closest === undefined
        ? replaced(judge, describe(writer.shape), describe(reader.shape))
        : surplus(judge, combination, others),
  }
  yield isOneEnough && closest !== undefined ? { ...refusal, within: pairWith(closest) } : refusal
}

export function* compareCombinations(
  judge: Judge,
  writer: Combination,
  reader: Combination,
): Generator<Finding> {
  const rewritten = (): Words => incomparable(judge, writer, reader)
  if (!mayBecome(writer, reader)) {
    yield { kind: 'COMBINED_TYPE_CHANGED', words: rewritten }
    return
  }
  const [written, read] = [distinct(judge, writer), distinct(judge, reader)]
  const isWriterSmaller = written.size <= read.size
  const [fewer, more] = isWriterSmaller ? [written, read] : [read, written]
  const pairOf = (few: Branch, many: Branch): [Subschema, Subschema] =>
    isWriterSmaller ? [few.schema, many.schema] : [many.schema, few.schema]
  const { unmatched, spare } = match(judge, fewer, more, (a, b) => judge.accepts(...pairOf(a, b)))
  const refusal = { kind: 'COMBINED_TYPE_SUBSCHEMAS_CHANGED', words: rewritten }
  if (unmatched.length > 0 && (writer.kind === 'allOf') !== (reader.kind === 'allOf')) {
    // A demand is no version of a choice.
    yield refusal
    return
  }
  for (const branch of unmatched) {
    yield { ...refusal, within: pairOf(branch, takeClosest(judge, branch, spare)) }
  }
  if (written.size < read.size && reader.kind === 'allOf') {
    yield { kind: 'PRODUCT_TYPE_EXTENDED', words: () => surplus(judge, reader, [...spare]) }
  } else if (written.size > read.size && writer.kind !== 'allOf') {
    yield { kind: 'SUM_TYPE_NARROWED', words: () => surplus(judge, writer, [...spare]) }
  }
}

/** With a single branch, the three keywords mean the same. */
function mayBecome(writer: Combination, reader: Combination): boolean {
  if (writer.kind === reader.kind || reader.kind === 'anyOf') return true
  const isReaderSingle = reader.branches.length === 1
  if (writer.branches.length === 1) return isReaderSingle || reader.kind === 'oneOf'
  return isReaderSingle && writer.kind === 'allOf'
}

/** The branches by the id of their text, so that a repeated one counts once. */
function distinct(judge: Judge, { branches }: Combination): Map<number, Branch> {
  judge.effort.spend(branches.length)
  return new Map(branches.map((branch) => [judge.values.of(branch.source), branch]))
}

/** Each of the `fewer` branches needs a partner of its own. Most have kept their text. */
function match(
  judge: Judge,
  fewer: ReadonlyMap<number, Branch>,
  more: ReadonlyMap<number, Branch>,
  fits: (few: Branch, many: Branch) => boolean,
): { unmatched: Branch[]; spare: Set<Branch> } {
  const matching = new Matching([...more.values()], fits, judge.effort)
  const edited = [...fewer].filter(([id, branch]) => !matching.guess(branch, more.get(id)))
  const unmatched: Branch[] = []
  for (const [, branch] of edited) {
    if (unmatched.length < UNMATCHED_MAX && !matching.add(branch)) unmatched.push(branch)
  }
  return { unmatched, spare: matching.free }
}

/** Guesses which of the spare branches the author sees as the other version of `branch`. */
function takeClosest(judge: Judge, branch: Branch, spare: Set<Branch>): Branch {
  const candidates = [...spare]
  const { values } = judge
  const closest =
    candidates.find(({ source }) => values.of(source) === values.of(branch.source)) ??
    candidates.find(({ schema }) => schema.shape.kind === branch.schema.shape.kind) ??
    present(candidates[0], 'the larger side has a spare branch for each unmatched one')
  spare.delete(closest)
  return closest
}

/** For the branches that only one side has: demands of the reader, or choices of the writer. */
function surplus(judge: Judge, { kind }: Combination, branches: readonly Branch[]): Words {
  const isWritten = branches.some(({ source }) => typeof source !== 'string')
  const names = someOf(branches.map((one) => (isWritten ? excerpt(one.source) : describePart(one))))
  if (kind === 'allOf') return demanded(judge, isWritten ? `the "allOf" branch ${names}` : names)
  return allowed(judge, isWritten ? `the "${kind}" branch ${names}` : `the type ${names}`)
}
