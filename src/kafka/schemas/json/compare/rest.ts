/**
 * Checks the compatibility of what two JSON Schemas allow for unlisted properties and items:
 * `additionalProperties`, `unevaluatedProperties`, and their equivalents for arrays.
 */
import type { Rest, Subschema } from '../shape.ts'
import { descend } from './rule.ts'
import type { Finding, Judge } from './rule.ts'
import { demanded, SET_LENIENT } from './wording.ts'

/** The schema of the members that are not listed. Null if they may have any value. */
export function unlisted({ additional, unevaluated }: Rest): Subschema | null {
  return additional ?? (unevaluated?.shape.kind === 'anything' ? null : unevaluated)
}

export function isNothing(schema: Subschema | null): boolean {
  return schema?.shape.kind === 'nothing'
}

export function* compareRest(
  judge: Judge,
  members: 'Properties' | 'Items',
  writer: Rest,
  reader: Rest,
): Generator<Finding> {
  const step = members === 'Items' ? '[]' : '.*'
  for (const group of ['additional', 'unevaluated'] as const) {
    const [written, read] = [writer[group], reader[group]]
    if (read === null || isNothing(written)) continue
    const wasFree = written === null || (group === 'unevaluated' && isFreer(written, read))
    if (!wasFree && !isNothing(read)) {
      yield* descend(judge, step, written, read)
      continue
    }
    const isWaivable = members === 'Properties'
    if (isWaivable && judge.isLenient) continue
    const keyword = group === 'additional' ? reader.keyword : group + members
    yield {
      kind: `${group}_${members}_${isNothing(read) ? 'REMOVED' : 'NARROWED'}`.toUpperCase(),
      words() {
        const demand = isNothing(read) ? `"${keyword}": false` : `the keyword "${keyword}"`
        const { problem, advice } = demanded(judge, demand)
        return { problem, advice: isWaivable ? `${advice} Or ${SET_LENIENT}.` : advice }
      },
    }
  }
}

function isFreer(written: Subschema, read: Subschema): boolean {
  return written.shape.kind === 'anything' && read.shape.kind !== 'anything'
}
