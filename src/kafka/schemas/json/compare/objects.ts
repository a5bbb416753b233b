/**
 * Checks that a reader's JSON Schema accepts the objects that a writer's schema allows, by
 * comparing their properties and the dependencies between them.
 */
import { excerpt } from '../excerpt.ts'
import type { ObjectShape } from '../shape.ts'
import { compareAdded, compareRemoved } from './content-models.ts'
import { compareRest } from './rest.ts'
import { descend } from './rule.ts'
import type { Finding, Judge } from './rule.ts'
import { changed, demanded, listed, propertyStep } from './wording.ts'

export function* compareObjects(
  judge: Judge,
  writer: ObjectShape,
  reader: ObjectShape,
): Generator<Finding> {
  judge.effort.spend(writer.properties.size + reader.properties.size)
  for (const [name, written] of writer.properties) {
    const read = reader.properties.get(name)
    if (read === undefined) {
      yield* compareRemoved(judge, name, written, reader)
      continue
    }
    const step = propertyStep(name)
    if (reader.required.has(name) && !writer.required.has(name) && !reader.defaulted.has(name)) {
      yield {
        kind: 'REQUIRED_ATTRIBUTE_ADDED',
        step,
        words: () =>
          changed(judge, {
            backward: [
              `requires ${excerpt(name)}, which was optional`,
              `Take ${excerpt(name)} out of "required", or give it a "default"`,
            ],
            forward: [
              `makes ${excerpt(name)} optional, which was required`,
              `Keep ${excerpt(name)} in "required"`,
            ],
          }),
      }
    }
    yield* descend(judge, step, written, read)
  }
  for (const [name, read] of reader.properties) {
    if (!writer.properties.has(name)) yield* compareAdded(judge, name, read, writer, reader)
  }
  yield* compareDependencies(judge, writer, reader)
  yield* compareRest(judge, 'Properties', writer.rest, reader.rest)
}

function* compareDependencies(
  judge: Judge,
  writer: ObjectShape,
  reader: ObjectShape,
): Generator<Finding> {
  for (const [name, needed] of reader.dependentNames) {
    const given = writer.dependentNames.get(name)
    judge.effort.spend(needed.size)
    const lacking = [...needed].filter((other) => given?.has(other) !== true)
    if (lacking.length === 0) continue
    const isExtended = needed.size - lacking.length === given?.size
    yield {
      kind: `DEPENDENCY_ARRAY_${given === undefined ? 'ADDED' : isExtended ? 'EXTENDED' : 'CHANGED'}`,
      step: propertyStep(name),
      words: () => demanded(judge, `the dependency of ${excerpt(name)} on ${listed(lacking)}`),
    }
  }
  judge.effort.spend(reader.dependentSchemas.size)
  for (const [name, read] of reader.dependentSchemas) {
    const written = writer.dependentSchemas.get(name)
    if (written !== undefined) yield* descend(judge, '', written, read)
    else {
      yield {
        kind: 'DEPENDENCY_SCHEMA_ADDED',
        step: propertyStep(name),
        words: () => demanded(judge, `the dependent schema of ${excerpt(name)}`),
      }
    }
  }
}
