/**
 * Chooses and runs the compatibility checks for a writer's and a reader's subschema. JSON Schema
 * has no standard for compatibility, so the verdicts and their names are those of Confluent's
 * registry. It does not compare `if`, `contains`, `propertyNames`, `format`, the entries of
 * `patternProperties`, or a name in `required` that `properties` lacks. A schema that passes there
 * must pass here, so we do not compare them either.
 */
import { isCombination } from '../shape.ts'
import type { Shape, Subschema } from '../shape.ts'
import { compareArrays } from './arrays.ts'
import { compareCombinations, compareWithBranches } from './combinations.ts'
import { compareLimits, compareValues } from './limits.ts'
import { compareObjects } from './objects.ts'
import type { Finding, Judge, RejectedValue } from './rule.ts'
import { changed, describe, replaced, setting, typeOf } from './wording.ts'

export function* applyRules(
  judge: Judge,
  writer: Subschema,
  reader: Subschema,
): Generator<Finding> {
  const [written, read] = [writer.shape, reader.shape]
  if (written.kind === 'nothing' || read.kind === 'anything') return
  if (isCombination(written)) {
    if (isCombination(read)) yield* compareCombinations(judge, written, read)
    else yield* compareWithBranches(judge, writer, reader, written)
  } else if (isCombination(read)) yield* compareWithBranches(judge, writer, reader, read)
  else if (written.kind === read.kind) yield* compareAlike(judge, written, read)
  else if (!isConnectBytes(written) || !isConnectBytes(read)) {
    yield retyped(judge, 'TYPE_CHANGED', written, read)
  }
}

function* compareAlike(judge: Judge, writer: Shape, reader: Shape): Generator<Finding> {
  if ('keywords' in writer && 'keywords' in reader) {
    yield* compareLimits(judge, writer.kind, writer.keywords, reader.keywords)
  }
  if (writer.kind === 'object' && reader.kind === 'object') {
    yield* compareObjects(judge, writer, reader)
  } else if (writer.kind === 'array' && reader.kind === 'array') {
    yield* compareArrays(judge, writer, reader)
  } else if ('values' in writer && 'values' in reader) {
    yield* compareValues(judge, writer.kind, writer.values, reader.values)
  } else if (writer.kind === 'number' && reader.kind === 'number') {
    if (reader.isInteger && !writer.isInteger) yield retyped(judge, 'TYPE_NARROWED', writer, reader)
  } else if (writer.kind === 'unchecked' && reader.kind === 'unchecked') {
    if (writer.name !== reader.name) yield retyped(judge, 'TYPE_CHANGED', writer, reader)
  } else if (writer.kind === 'not' && reader.kind === 'not') {
    // The writer must have ruled out all that the reader rules out.
    if (judge.accepts(reader.refused, writer.refused)) return
    const advice = 'Give "not" the schema that it has in the old version'
    yield {
      kind: 'NOT_TYPE_EXTENDED',
      words: () =>
        changed(judge, {
          backward: ['rules out more values with "not"', advice],
          forward: ['rules out fewer values with "not"', advice],
        }),
    }
  }
}

function retyped(judge: Judge, kind: string, writer: Shape, reader: Shape): RejectedValue {
  return {
    kind,
    words() {
      const words = replaced(judge, describe(writer), describe(reader))
      const types = [typeOf(writer), typeOf(reader)]
      if (!judge.isBackward || writer.kind === reader.kind || types.includes(null)) return words
      return { ...words, advice: `${words.advice} Or allow both, with ${setting('type', types)}.` }
    },
  }
}

/** Kafka Connect's converter has changed the JSON type of its decimals, which it marks as bytes. */
function isConnectBytes(shape: Shape): boolean {
  return 'keywords' in shape && shape.keywords.get('connect.type') === 'bytes'
}
