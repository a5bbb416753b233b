/**
 * The types that all compatibility rules for JSON Schema use, and a helper that descends into
 * subschemas. A rule compares a shape (`../shape.ts`) of the writer's schema, whose data exists,
 * with a shape of the reader's schema, which must accept that data. It yields what the reader would
 * refuse.
 */
import type { Effort } from '../../format.ts'
import type { Subschema } from '../shape.ts'
import type { Patterns } from './patterns.ts'
import type { ValueIds } from './values.ts'

export interface Judge {
  /** True if the reader is the new schema, and false if the writer is. */
  readonly isBackward: boolean
  readonly isLenient: boolean
  readonly effort: Effort
  readonly values: ValueIds
  readonly patterns: Patterns
  /** True may be provisional. If it proves wrong, the rule that has asked runs again. */
  accepts(writer: Subschema, reader: Subschema): boolean
}

export interface Words {
  readonly problem: string
  /** Always a change of the new schema, which is the reader or the writer. */
  readonly advice: string
}

export interface RejectedValue {
  /** Confluent's name for it. */
  readonly kind: string
  /** Leads from the compared value to the refused one: `.name`, `[]` or `[2]`. */
  readonly step?: string
  /** Most refusals only rule out a branch of a union, and are never put into words. */
  readonly words: () => Words
  /** Two subschemas whose refusals tell the author more than `words` does. */
  readonly within?: readonly [writer: Subschema, reader: Subschema]
}

/** The refusals are those of two subschemas. */
interface Descent {
  readonly step: string
  readonly within: readonly [writer: Subschema, reader: Subschema]
}

export type Finding = RejectedValue | Descent

export function* descend(
  judge: Judge,
  step: string,
  writer: Subschema,
  reader: Subschema,
): Generator<Finding> {
  if (!judge.accepts(writer, reader)) yield { step, within: [writer, reader] }
}
