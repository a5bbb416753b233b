/**
 * Validates a request's input once, where it enters the registry. The functions throw `Refusal` for
 * invalid input. Pure.
 */
import * as v from 'valibot'
import { INT32_MAX } from '#foundation/base'
import { MODES } from '../decisions/settings.ts'
import type { Submission } from '../decisions/submission.ts'
import { invalidSchema, notImplemented, RegistryRefusal } from '../errors.ts'
import { BODY_VALUES_MAX, DEPENDENCIES_MAX, SUBJECT_LENGTH_MAX } from '../limits.ts'
import { metadataShape } from '../store/metadata.ts'
import { LEVELS } from '../store/records.ts'
import type { Config } from '../store/records.ts'
import { int32, LATEST, referenceShape, SCHEMA_TYPES } from '../store/schema.ts'

/** Drops the name of the default context, and refuses any other. */
export function plainSubject(given: string): string {
  const subject = given.replace(/^:[.*]:/, '')
  if (/^:(\.|\*:)/.test(subject)) throw notImplemented(`contexts, such as that of '${given}'`)
  return subject
}

/** For a subject that is about to be stored. */
export function checkSubject(subject: string): void {
  const isReserved = ['', '*', '__GLOBAL', '__EMPTY'].includes(subject)
  if (!isReserved && subject.length <= SUBJECT_LENGTH_MAX && !/\p{Cc}/u.test(subject)) return
  throw new RegistryRefusal(
    'invalidSubject',
    `Cannot use the subject ${JSON.stringify(subject.slice(0, 100))}: wanted 1 to ${SUBJECT_LENGTH_MAX} characters without control characters, and not *, __GLOBAL or __EMPTY`,
  )
}

export function readVersion(text: string): number {
  if (text.toLowerCase() === 'latest' || text === '-1') return LATEST
  const version = /^\d+$/.test(text) ? Number(text) : 0
  if (version >= 1 && version <= INT32_MAX) return version
  const message = `The specified version '${text}' is not a valid version id: wanted 1 to ${INT32_MAX}, or latest`
  throw new RegistryRefusal('invalidVersion', message)
}

export function readJson(body: Buffer): unknown {
  if (body.length > BODY_VALUES_MAX && countValues(body) > BODY_VALUES_MAX) {
    const message = `The request is too large: allowed are ${BODY_VALUES_MAX} JSON values, of which the schema is one`
    throw new RegistryRefusal('tooLarge', message)
  }
  try {
    // The decoder drops a byte order mark.
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body))
  } catch (error) {
    const reason = body.length === 0 ? 'it is empty' : (error as Error).message
    throw new RegistryRefusal('badRequest', `Cannot read the body as JSON: ${reason}`)
  }
}

const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = Buffer.from('"\\,[{')

/** `JSON.parse` cannot pause, and takes far longer for many values than for one long string. */
function countValues(json: Buffer): number {
  let count = 1
  let isInString = false
  for (let position = 0; position < json.length && count <= BODY_VALUES_MAX; position++) {
    const byte = json[position]
    if (byte === BACKSLASH) position++
    else if (byte === QUOTE) isInString = !isInString
    else if (!isInString && (byte === COMMA || byte === BRACKET || byte === BRACE)) count++
  }
  return count
}

function shaped<S extends v.GenericSchema>(shape: S, body: unknown, kind: RegistryRefusal['kind']) {
  const result = v.safeParse(shape, body, { abortEarly: true })
  if (result.success && !Array.isArray(body)) return result.output
  const [issue] = result.issues ?? []
  const path = issue && v.getDotPath(issue)
  if (!path) throw new RegistryRefusal('badRequest', 'Cannot use the body: wanted a JSON object')
  const hint = path === 'schema' ? '. Send the text of the schema as one JSON string' : ''
  // Clients look for Confluent's words.
  const opening =
    path === 'compatibility' ? 'Invalid compatibility level' : `Cannot use the field '${path}'`
  throw new RegistryRefusal(kind, `${opening}: ${issue.message.slice(0, 200)}${hint}`)
}

/** Confluent's registry takes a number or a boolean as a string too, as shell scripts and templates send it. */
function unquoted<S extends v.GenericSchema>(shape: S) {
  const unquote = (given: unknown): unknown => {
    if (typeof given !== 'string') return given
    if (/^(true|false)$/i.test(given)) return given.toLowerCase() === 'true'
    return /^-?\d+$/.test(given) ? Number(given) : given
  }
  return v.pipe(v.unknown(), v.transform(unquote), shape)
}

const integer = unquoted(int32)
const boolean = unquoted(v.boolean())
const reference = v.object({ ...referenceShape.entries, version: integer })

const submissionShape = v.object({
  schema: v.nullish(v.string(), ''),
  schemaType: v.nullish(v.string(), ''),
  references: v.nullish(v.pipe(v.array(reference), v.maxLength(DEPENDENCIES_MAX)), []),
  metadata: v.nullish(metadataShape, null),
  id: v.nullish(integer, -1),
  guid: v.nullish(v.string(), null),
  version: v.nullish(integer, 0),
  ruleSet: v.optional(v.unknown()),
  schemaTagsToAdd: v.optional(v.unknown()),
  schemaTagsToRemove: v.optional(v.unknown()),
  propagateSchemaTags: v.optional(v.unknown()),
})

export function readSubmission(subject: string, body: unknown, normalize: boolean): Submission {
  const given = shaped(submissionShape, body, 'invalidSchema')
  const { schema: text, metadata, id, guid, version } = given
  if (hasContent(given.ruleSet)) throw notImplemented('rules and encryption (ruleSet)')
  if (hasContent([given.schemaTagsToAdd, given.schemaTagsToRemove, given.propagateSchemaTags])) {
    throw notImplemented('changes of schema tags')
  }
  const type = SCHEMA_TYPES.find((it) => it === (given.schemaType || 'AVRO'))
  if (type === undefined) {
    throw invalidSchema(
      `its schemaType is '${given.schemaType}', wanted ${SCHEMA_TYPES.join(', ')}`,
    )
  }
  const references = given.references.map((it) => ({ ...it, subject: plainSubject(it.subject) }))
  return {
    subject,
    type,
    text,
    references,
    metadata,
    normalize,
    id: id < 0 ? null : id,
    guid,
    version,
  }
}

/** Clients send empty lists for what they do not use. */
function hasContent(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return Boolean(value)
  return Object.values(value).some((it) => (Array.isArray(it) ? it.length > 0 : Boolean(it)))
}

const word = <const T extends readonly string[]>(words: T) =>
  v.pipe(v.string(), v.toUpperCase(), v.picklist(words))

const configShape = v.object({
  compatibility: v.nullish(word(LEVELS)),
  compatibilityPolicy: v.nullish(word(['STRICT', 'LENIENT'])),
  compatibilityGroup: v.nullish(v.string()),
  alias: v.nullish(v.pipe(v.string(), v.transform(plainSubject))),
  normalize: v.nullish(boolean),
  validateFields: v.nullish(boolean),
  validateNewSchemas: v.nullish(boolean),
  defaultMetadata: v.nullish(metadataShape),
  overrideMetadata: v.nullish(metadataShape),
  defaultRuleSet: v.optional(v.unknown()),
  overrideRuleSet: v.optional(v.unknown()),
  validateRules: v.optional(v.unknown()),
})

/** Null removes a field, also the rules that another registry has stored. */
export function readConfig(body: unknown): Config {
  const { compatibility, defaultRuleSet, overrideRuleSet, validateRules, ...config } = shaped(
    configShape,
    body,
    'invalidConfig',
  )
  if (config.alias) checkSubject(config.alias)
  if ([defaultRuleSet, overrideRuleSet, validateRules].some(hasContent)) {
    throw notImplemented('rules and encryption (defaultRuleSet, overrideRuleSet, validateRules)')
  }
  return {
    ...config,
    ...(compatibility !== undefined && { compatibilityLevel: compatibility }),
    ...(defaultRuleSet === null && { defaultRuleSet }),
    ...(overrideRuleSet === null && { overrideRuleSet }),
  }
}

export function readMode(body: unknown): string {
  return shaped(v.object({ mode: word(MODES) }), body, 'invalidMode').mode
}
