/**
 * The interface that Avro, Protobuf and JSON Schema implement for the schema registry, with their
 * shared error and work limit. A format does no I/O: it reads no file, sends no request, and
 * compiles no schema to code.
 */

/** A schema that another one refers to, directly or through others. */
export interface Dependency {
  /** How it is referred to: an Avro type's name, the path of an import, or the target of a `$ref`. */
  readonly name: string
  readonly text: string
}

/** `backward`: the new schema reads data that was written with the old one. `forward` is the reverse. */
export type Direction = 'backward' | 'forward'

export interface Comparison {
  readonly direction: Direction
  /** Confluent's policy LENIENT, which only JSON Schema knows. */
  readonly isLenient: boolean
}

/** One reason why a new schema is refused. Together, the texts are all that its author gets. */
export interface Incompatibility {
  /** Confluent's name for it, if it has one, such as `READER_FIELD_MISSING_DEFAULT_VALUE`. */
  readonly kind: string
  /** The field as its author would look for it, such as `Order.customer.email`. */
  readonly path: string
  /** A sentence that says what has changed, and why the data cannot be read. */
  readonly problem: string
  /** A sentence that names a change of the new schema which would pass. */
  readonly advice: string
}

/** Every method may throw {@link InvalidSchema}. None changes a parsed schema, because those are cached. */
export interface Format<Parsed> {
  /**
   * Whether the text has over `lengthMax` characters without its white space and comments. This only
   * scans it, which takes no memory and far less time than parsing.
   */
  isLongerThan(text: string, lengthMax: number): boolean
  /**
   * @param dependencies each comes after those that it needs
   * @param isStored a registry has accepted this text before, perhaps a more tolerant one. Checks
   *   that only guard against mistakes, such as that of Avro's defaults, are left out.
   */
  parse(text: string, dependencies: readonly Dependency[], isStored: boolean): Parsed
  /** The text to store. Parsing and printing it again gives the same text. */
  print(schema: Parsed, normalize: boolean): string
  /**
   * Is equal for two spellings that are one schema even without `normalize`, such as a `.proto`
   * file and the descriptor that a serializer sends for it. It is never stored.
   */
  identity(schema: Parsed): string
  /** The text for the query parameter `format`. Null if that changes nothing in this format. */
  render(schema: Parsed, format: string): string | null
  /** The names of the fields of the outermost record, message or object. */
  fieldNames(schema: Parsed): string[]
  /** Empty if the schemas are compatible. */
  compare(next: Parsed, old: Parsed, comparison: Comparison): Incompatibility[]
}

/**
 * How much a parser checks.
 *
 * - `new`: all that the format demands.
 * - `stored`: what printing and comparing need. Another registry may have accepted the schema.
 * - `records`: only what reading and writing records needs. The schema may be anybody's file.
 */
export type Strictness = 'new' | 'stored' | 'records'

/** The message completes "Invalid schema: ". It names the place, what was found, and what is allowed. */
export class InvalidSchema extends Error {
  override readonly name = 'InvalidSchema'
}

/** How deep types, messages or subschemas may lie within each other. */
export const NESTING_MAX = 100

const STEPS_MAX = 2_000_000

/** Ends work that grows faster than the schemas do, at the same point on every machine. */
export class Effort {
  #steps = 0

  spend(steps = 1): void {
    this.#steps += steps
    if (this.#steps > STEPS_MAX) {
      throw new InvalidSchema(`it is too complex: checking it takes over ${STEPS_MAX} steps`)
    }
  }
}
