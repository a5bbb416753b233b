/**
 * Checks that a reader's JSON Schema accepts the array items and tuple positions that a writer's
 * schema allows.
 */
import type { ArrayShape } from '../shape.ts'
import { compareRest, isNothing, unlisted } from './rest.ts'
import { descend } from './rule.ts'
import type { Finding, Judge, RejectedValue } from './rule.ts'
import { changed, demanded } from './wording.ts'

export function* compareArrays(
  judge: Judge,
  writer: ArrayShape,
  reader: ArrayShape,
): Generator<Finding> {
  if (reader.items !== null) {
    if (writer.items !== null) yield* descend(judge, '[]', writer.items, reader.items)
    else {
      yield {
        kind: 'SCHEMA_ADDED',
        step: '[]',
        words: () => demanded(judge, 'the keyword "items"'),
      }
    }
  }
  const length = Math.max(writer.tuple.length, reader.tuple.length)
  judge.effort.spend(length)
  for (let index = 0; index < length; index++) yield* comparePosition(judge, writer, reader, index)
  yield* compareRest(judge, 'Items', writer.rest, reader.rest)
}

/** Where a tuple has ended, the schema of its further items applies. */
function* comparePosition(
  judge: Judge,
  writer: ArrayShape,
  reader: ArrayShape,
  index: number,
): Generator<Finding> {
  const step = `[${index}]`
  const [written, read] = [writer.tuple[index], reader.tuple[index]]
  if (written !== undefined && read !== undefined) yield* descend(judge, step, written, read)
  else if (written !== undefined) {
    const further = unlisted(reader.rest)
    if (further === null || judge.accepts(written, further)) return
    const kind = isNothing(further)
      ? 'ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL'
      : 'ITEM_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL'
    yield refusal(kind, step, judge, [
      'drops this position of the tuple, and does not allow its values as further items',
      'adds this position to a tuple that did not allow its values as further items',
    ])
  } else if (read !== undefined) {
    const further = unlisted(writer.rest)
    if (further === null ? read.shape.kind === 'anything' : isNothing(further)) return
    if (further !== null && judge.accepts(further, read)) return
    const kind =
      further === null
        ? 'ITEM_ADDED_TO_OPEN_CONTENT_MODEL'
        : 'ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL'
    yield refusal(kind, step, judge, [
      'adds this position to a tuple that allowed other values there as further items',
      'drops this position of the tuple, and allows other values there as further items',
    ])
  }
}

function refusal(
  kind: string,
  step: string,
  judge: Judge,
  [backward, forward]: [string, string],
): RejectedValue {
  const advice = 'Give the tuple as many positions as the old schema does'
  return {
    kind,
    step,
    words: () => changed(judge, { backward: [backward, advice], forward: [forward, advice] }),
  }
}
