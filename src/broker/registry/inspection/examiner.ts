/**
 * Parses and compares schemas for one request. It caches the results, so that repeating a decision
 * after a lost race with another node costs almost nothing.
 */
import type { Comparison, Dependency, Incompatibility } from '#kafka/schemas'
import { invalidSchema, RegistryRefusal } from '../errors.ts'
import { DEPENDENCIES_MAX, DEPENDENCY_LENGTH_MAX, SCHEMA_LENGTH_MAX } from '../limits.ts'
import type { Version } from '../store/records.ts'
import { LATEST } from '../store/schema.ts'
import type { Content, Reference, Schema } from '../store/schema.ts'
import type { RegistryState } from '../store/state.ts'
import { identities } from './identities.ts'
import type { Inspections } from './inspector-driver.ts'
import type { Facts, Finding, Inspector, Source } from './inspector.ts'

export type Text = Pick<Content, 'type' | 'text' | 'references'>

export class Examiner {
  readonly #inspections: Inspections
  readonly #deadlineMs: number
  readonly #checkRight: (subject: string) => void
  /** By the schema's text, and then by the question. */
  readonly #answers = new Map<string, Map<string, unknown>>()

  /** @param checkRight throws Refusal unless the user may see that subject */
  constructor(inspections: Inspections, deadlineMs: number, checkRight: (subject: string) => void) {
    this.#checkRight = checkRight
    this.#inspections = inspections
    this.#deadlineMs = deadlineMs
  }

  /** A client's schema comes here first, on every route. All methods reject with Refusal. */
  async read(state: RegistryState, schema: Text, normalize: boolean): Promise<Facts> {
    if (schema.text.length > SCHEMA_LENGTH_MAX) await this.#checkLength(schema)
    const { source, ids } = this.#sourceOf(state, schema)
    const question = `read ${schema.type} ${normalize} ${ids}`
    return valueOf(await this.#once(schema, question, (it) => it.read(source, normalize)))
  }

  /** Adds these versions to {@link identities}. */
  async identify(state: RegistryState, versions: readonly Version[]): Promise<void> {
    for (const { schema } of versions) {
      if (identities.has(schema)) continue
      const found = resolve(state, schema)
      const finding = 'source' in found ? await this.#ask((it) => it.identify(found.source)) : found
      identities.set(schema, 'value' in finding ? finding.value : null)
    }
  }

  async render(state: RegistryState, schema: Schema, format: string): Promise<string> {
    const { source } = this.#sourceOf(state, schema)
    return valueOf(await this.#ask((it) => it.render(source, format))) ?? schema.text
  }

  async compare(
    state: RegistryState,
    next: Text,
    old: Version,
    comparison: Comparison,
  ): Promise<Incompatibility[]> {
    const { source, ids } = this.#sourceOf(state, next)
    const question = `compare ${old.id} ${old.schema.guid} ${JSON.stringify(comparison)} ${ids}`
    const finding = await this.#once(next, question, (it) =>
      it.compare(source, this.#sourceOf(state, old.schema).source, comparison),
    )
    if ('value' in finding) return finding.value
    throw invalidSchema(`cannot compare it with version ${old.version}: ${finding.invalid}`)
  }

  /** Parsing takes over a hundred times the text's size in memory, and holds up other requests. */
  async #checkLength(schema: Text): Promise<void> {
    const { type, text } = schema
    const finding = await this.#once(schema, `length ${type}`, (it) =>
      it.isLongerThan({ type, text }, SCHEMA_LENGTH_MAX),
    )
    if (!valueOf(finding)) return
    const message = `The schema is too large. Allowed are ${SCHEMA_LENGTH_MAX} characters, without white space and comments; split it with references`
    throw new RegistryRefusal('tooLarge', message)
  }

  /** A print or a message may show the text of any dependency. */
  #sourceOf(state: RegistryState, schema: Text): Resolved {
    const found = resolve(state, schema)
    if ('invalid' in found) throw invalidSchema(found.invalid)
    for (const subject of found.subjects) this.#checkRight(subject)
    return found
  }

  async #once<T>(
    { text }: Text,
    question: string,
    call: (inspector: Inspector) => Promise<Finding<T>>,
  ): Promise<Finding<T>> {
    const answers = this.#answers.getOrInsertComputed(text, () => new Map<string, unknown>())
    if (!answers.has(question)) answers.set(question, await this.#ask(call))
    return answers.get(question) as Finding<T>
  }

  #ask<T>(call: (inspector: Inspector) => Promise<Finding<T>>): Promise<Finding<T>> {
    return this.#inspections.run(this.#deadlineMs, call)
  }
}

function valueOf<T>(finding: Finding<T>): T {
  if ('value' in finding) return finding.value
  throw invalidSchema(finding.invalid)
}

/** The version that a reference names, soft-deleted or not. */
export function targetOf(
  state: RegistryState,
  { subject, version }: Reference,
): Version | undefined {
  if (version !== LATEST) return state.version(subject, version)
  return state.versionsOf(subject).findLast(({ isDeleted }) => !isDeleted)
}

export function missingTarget({ name, subject, version }: Reference): string {
  const wanted = version === LATEST ? 'the latest version' : `version ${version}`
  return `its reference '${name}' names ${wanted} of subject '${subject}', which does not exist. Register that first`
}

interface Resolved {
  readonly source: Source
  /** Stands for the dependencies in the key of an answer. */
  readonly ids: string
  /** Those of the dependencies. */
  readonly subjects: ReadonlySet<string>
}

/** Collects the schema's dependencies, each after those that it needs. */
function resolve(state: RegistryState, schema: Text): Resolved | { readonly invalid: string } {
  const dependencies: Dependency[] = []
  const seen = new Set<string>()
  const subjects = new Set<string>()
  let length = 0
  const collect = (references: readonly Reference[]): string | null => {
    for (const reference of references) {
      const { name } = reference
      const target = targetOf(state, reference)
      if (target === undefined) return missingTarget(reference)
      const { type, text } = target.schema
      if (type !== schema.type)
        return `it is ${schema.type}, but its reference '${name}' is ${type}`
      if (seen.size === seen.add(`${target.id} ${name}`).size) continue
      subjects.add(target.subject)
      length += text.length
      if (seen.size > DEPENDENCIES_MAX || length > DEPENDENCY_LENGTH_MAX) {
        return `its references are too many: allowed are ${DEPENDENCIES_MAX} schemas with ${DEPENDENCY_LENGTH_MAX} characters in all, indirect ones included`
      }
      const invalid = collect(target.schema.references)
      if (invalid !== null) return invalid
      dependencies.push({ name, text })
    }
    return null
  }
  const invalid = collect(schema.references)
  if (invalid !== null) return { invalid }
  return {
    source: { type: schema.type, text: schema.text, dependencies },
    ids: [...seen].join(),
    subjects,
  }
}
