/**
 * Builds the messages that describe an incompatibility between two JSON Schemas, and advise how to
 * fix it.
 */
import { someOf } from '#foundation/base'
import type { Json } from '../../json-text.ts'
import { excerpt, shortened } from '../excerpt.ts'
import { isCombination } from '../shape.ts'
import type { Branch, Shape } from '../shape.ts'
import type { Judge, Words } from './rule.ts'

export const SET_LENIENT = `set the subject's compatibilityPolicy to LENIENT (highwater schema config SUBJECT --policy LENIENT)`

/** A text for each direction. `backward` is for a new reader, and `forward` for a new writer. */
interface ByDirection {
  readonly backward: readonly [change: string, advice: string]
  readonly forward: readonly [change: string, advice: string]
}

/** Completes each `change`, which follows "The new schema", with its consequence. */
export function changed({ isBackward }: Judge, { backward, forward }: ByDirection): Words {
  const [change, advice] = isBackward ? backward : forward
  const consequence = isBackward
    ? 'so it may refuse data that was written with the old one'
    : 'so the old one may refuse data that is written with it'
  return { problem: `The new schema ${change}, ${consequence}.`, advice: `${advice}.` }
}

/** For a demand that the reader makes and the writer does not. */
export function demanded(judge: Judge, demand: string): Words {
  return changed(judge, {
    backward: [`adds ${demand}`, `Remove ${demand}`],
    forward: [`drops ${demand}`, `Keep ${demand}`],
  })
}

/** For something that the writer allows and the reader does not. */
export function allowed(judge: Judge, what: string): Words {
  return changed(judge, {
    backward: [`drops ${what}`, `Keep ${what}`],
    forward: [`adds ${what}`, `Leave out ${what}`],
  })
}

/** For any other difference. Going back to the old schema's words always passes. */
export function replaced(judge: Judge, written: string, read: string): Words {
  return changed(judge, {
    backward: [`has ${read} in place of ${written}`, `Go back to ${written}`],
    forward: [`has ${written} in place of ${read}`, `Go back to ${read}`],
  })
}

/** For two combinations that the rules cannot take apart, although they may mean the same. */
export function incomparable({ isBackward }: Judge, writer: Shape, reader: Shape): Words {
  const [old, next] = isBackward ? [writer, reader] : [reader, writer]
  return {
    problem: `The new schema has ${describe(next)} in place of ${describe(old)}, and the registry cannot tell that the ${isBackward ? 'new' : 'old'} one accepts all data of the other.`,
    advice: `Go back to ${describe(old)}, and change only what is within it.`,
  }
}

export function setting(keyword: string, value: Json): string {
  return `"${keyword}": ${excerpt(value)}`
}

export function listed(values: readonly Json[]): string {
  return someOf(values.map(excerpt))
}

/** `.name`, or `["a name"]` if that would be ambiguous. */
export function propertyStep(name: string): string {
  const short = shortened(name)
  return /^[\p{L}\d_$@-]+$/u.test(short) ? `.${short}` : `[${JSON.stringify(short)}]`
}

/** Names a shape in the words of its schema. */
export function describe(shape: Shape): string {
  if (isCombination(shape)) {
    const sources = shape.branches.map(({ source }) => source)
    if (sources.some((source) => typeof source !== 'string')) return setting(shape.kind, sources)
    if (shape.kind !== 'allOf') return setting('type', sources)
    return shape.branches.map(describePart).join(' with ') || setting(shape.kind, [])
  }
  switch (shape.kind) {
    case 'anything':
      return 'a schema that allows any value'
    case 'nothing':
      return 'the schema false'
    case 'unchecked':
      return shape.name === 'if' ? '"if"' : setting('$ref', shape.name)
    case 'not':
      return '"not"'
    case 'enum':
      return setting('enum', shape.values)
    case 'const':
      return setting('const', shape.values[0] ?? null)
    default:
      return setting('type', typeOf(shape))
  }
}

/** The value of `type` that gives this shape. Null if none does. */
export function typeOf(shape: Shape): string | null {
  if ('isInteger' in shape && shape.isInteger) return 'integer'
  return 'keywords' in shape || shape.kind === 'null' || shape.kind === 'boolean'
    ? shape.kind
    : null
}

/** Names one of the demands that stand side by side in a subschema. */
export function describePart({ source, schema }: Branch): string {
  return source === 'type' || source === 'enum' || source === 'const'
    ? describe(schema.shape)
    : excerpt(source)
}
