/**
 * Checks the compatibility of an added or removed property, which only one of two JSON Schemas
 * lists. What the other schema allows for that property depends on its content model: an open model
 * allows any value, a closed model allows no value, and a partially open model has a subschema for
 * the property. Confluent treats an object with patterns as closed to names that match no pattern.
 */
import { excerpt } from '../excerpt.ts'
import type { ObjectShape, Subschema } from '../shape.ts'
import { isNothing, unlisted } from './rest.ts'
import type { Finding, Judge, Words } from './rule.ts'
import { changed, propertyStep, SET_LENIENT } from './wording.ts'

/** A schema that applies to a property which the object does not list. */
interface Cover {
  readonly schema: Subschema
  /** Null if it is the schema of all other properties. */
  readonly pattern: string | null
  /** False if the pattern cannot be run. The change must then pass whether it matches or not. */
  readonly isCertain: boolean
}

function isOpen({ patterns, rest }: ObjectShape): boolean {
  return patterns.size === 0 && unlisted(rest) === null
}

function coversOf(judge: Judge, { patterns, rest }: ObjectShape, name: string): Cover[] {
  const covers: Cover[] = []
  for (const [pattern, schema] of patterns) {
    const isFound = judge.patterns.finds(pattern, name)
    if (isFound !== false) covers.push({ schema, pattern, isCertain: isFound === true })
  }
  const schema = unlisted(rest)
  if (schema !== null && !isNothing(schema) && !covers.some(({ isCertain }) => isCertain)) {
    covers.push({ schema, pattern: null, isCertain: true })
  }
  return covers
}

/** The writer lists the property, and the reader does not. */
export function* compareRemoved(
  judge: Judge,
  name: string,
  written: Subschema,
  reader: ObjectShape,
): Generator<Finding> {
  if (isOpen(reader) || isNothing(written)) return
  const covers = coversOf(judge, reader, name)
  const refusing = covers.find(({ schema }) => !judge.accepts(written, schema))
  const isClosed = !covers.some(({ isCertain }) => isCertain)
  if (refusing === undefined && (!isClosed || judge.isLenient)) return
  yield {
    kind:
      refusing === undefined
        ? 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL'
        : 'PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL',
    step: propertyStep(name),
    words() {
      const property = excerpt(name)
      const object =
        refusing === undefined
          ? `an object that allows only the properties that it lists${reader.patterns.size > 0 ? ' or matches' : ''}`
          : `an object whose ${nameOf(refusing, reader)} does not allow all its values`
      const wayOut = refusing === undefined ? `, or ${SET_LENIENT}` : ''
      return withDoubt(
        covers,
        changed(judge, {
          backward: [
            `removes ${property} from ${object}`,
            `Keep ${property} in "properties"${wayOut}`,
          ],
          forward: [`adds ${property} to ${object}`, `Leave ${property} out${wayOut}`],
        }),
      )
    },
  }
}

/** The reader lists the property, and the writer does not. */
export function* compareAdded(
  judge: Judge,
  name: string,
  read: Subschema,
  writer: ObjectShape,
  reader: ObjectShape,
): Generator<Finding> {
  const step = propertyStep(name)
  const isRequired = reader.required.has(name)
  const isMissed = isRequired && !reader.defaulted.has(name)
  if (isOpen(writer)) {
    if (read.shape.kind === 'anything' || (judge.isLenient && !isMissed)) return
    const what = isMissed
      ? 'REQUIRED_PROPERTY'
      : isRequired
        ? 'REQUIRED_PROPERTY_WITH_DEFAULT'
        : 'OPTIONAL_PROPERTY'
    yield {
      kind: `${what}_ADDED_TO_OPEN_CONTENT_MODEL`,
      step,
      words: () => (isMissed ? missed(judge, name, !judge.isLenient) : addedToOpen(judge, name)),
    }
    return
  }
  const covers = coversOf(judge, writer, name)
  const wider = covers.find(({ schema }) => !judge.accepts(schema, read))
  if (wider !== undefined) {
    yield {
      kind: 'PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL',
      step,
      words() {
        const [property, cover] = [excerpt(name), nameOf(wider, writer)]
        return withDoubt(
          covers,
          changed(judge, {
            backward: [
              `adds ${property} with fewer values than ${cover} allowed for it`,
              `Give ${property} the old schema's ${cover} as its schema, or leave it out`,
            ],
            forward: [
              `removes ${property}, for which its ${cover} allows other values`,
              `Keep ${property} in "properties"`,
            ],
          }),
        )
      },
    }
  }
  if (isMissed) {
    yield {
      kind: 'REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL',
      step,
      words: () => missed(judge, name, false),
    }
  }
}

/** The most frequent refusal, and the one that surprises most. */
function addedToOpen({ isBackward }: Judge, name: string): Words {
  const property = excerpt(name)
  if (isBackward) {
    return {
      problem: `The old schema allows properties that it does not list, so old data may already have ${property} with a value that the new schema refuses.`,
      advice: `To add such properties, ${SET_LENIENT}, or its level to FORWARD. Or give ${property} the schema {}, which allows any value.`,
    }
  }
  return {
    problem: `The new schema drops ${property} but allows properties that it does not list, so new data may have ${property} with a value that the old schema refuses.`,
    advice: `To remove such properties, ${SET_LENIENT}, or its level to BACKWARD. Or keep ${property} in "properties".`,
  }
}

function missed(judge: Judge, name: string, needsLenient: boolean): Words {
  const property = excerpt(name)
  const policy = needsLenient
    ? `. Since the old schema allows properties that it does not list, also ${SET_LENIENT}`
    : ''
  return changed(judge, {
    backward: [
      `adds ${property} as a required property without a default`,
      `Take ${property} out of "required", or give it a "default"${policy}`,
    ],
    forward: [
      `removes the required property ${property}`,
      `Keep ${property} in "properties" and in "required"`,
    ],
  })
}

function nameOf({ pattern }: Cover, { rest }: ObjectShape): string {
  if (pattern !== null) return `"patternProperties" entry ${excerpt(pattern)}`
  return rest.additional === null ? '"unevaluatedProperties"' : '"additionalProperties"'
}

function withDoubt(covers: readonly Cover[], words: Words): Words {
  const doubtful = covers.find(({ isCertain }) => !isCertain)
  if (doubtful === undefined) return words
  const doubt = `The registry cannot run the pattern ${excerpt(doubtful.pattern)} in linear time, and assumes the worse outcome.`
  return { ...words, problem: `${words.problem} ${doubt}` }
}
