/** Detects a schema's draft, and checks the schema against it. Ajv compiles only the meta-schemas. */
import { Ajv } from 'ajv'
import type { ErrorObject, Options, ValidateFunction } from 'ajv'
import ajv04 from 'ajv-draft-04'
import { Ajv2019 } from 'ajv/dist/2019.js'
import { Ajv2020 } from 'ajv/dist/2020.js'
import draft6 from 'ajv/dist/refs/json-schema-draft-06.json' with { type: 'json' }

import { present } from '#foundation/base'
import { InvalidSchema } from '../format.ts'
import { isJsonObject } from '../json-text.ts'
import type { Json } from '../json-text.ts'
import { excerpt, shortened } from './excerpt.ts'

export interface Draft {
  readonly name: '4' | '6' | '7' | '2019-09' | '2020-12'
  /** Since 2019-09, the keywords beside a `$ref` count, and several keywords have new names. */
  readonly isModern: boolean
  readonly uri: string
  readonly newAjv: () => Pick<Ajv, 'getSchema' | 'removeKeyword'>
}

/** `verbose` adds the value to an error. */
const OPTIONS: Options = {
  strict: false,
  validateSchema: false,
  validateFormats: false,
  verbose: true,
  logger: false,
}

const DRAFT_4: Draft = {
  name: '4',
  isModern: false,
  uri: 'http://json-schema.org/draft-04/schema',
  newAjv: () => new ajv04.default(OPTIONS),
}

const DRAFT_7: Draft = {
  name: '7',
  isModern: false,
  uri: 'http://json-schema.org/draft-07/schema',
  newAjv: () => new Ajv(OPTIONS),
}

const DRAFTS: readonly Draft[] = [
  DRAFT_4,
  {
    name: '6',
    isModern: false,
    uri: 'http://json-schema.org/draft-06/schema',
    newAjv: () => new Ajv(OPTIONS).addMetaSchema(draft6),
  },
  DRAFT_7,
  {
    name: '2019-09',
    isModern: true,
    uri: 'https://json-schema.org/draft/2019-09/schema',
    newAjv: () => new Ajv2019(OPTIONS),
  },
  {
    name: '2020-12',
    isModern: true,
    uri: 'https://json-schema.org/draft/2020-12/schema',
    newAjv: () => new Ajv2020(OPTIONS),
  },
]

/** The draft whose meta-schema has this address. People mix up http and https, so both count. */
export function draftAt(uri: string): Draft | undefined {
  const bare = (text: string): string => text.replace(/^https?:/, '').replace(/#$/, '')
  const address = bare(uri)
  if (address === '//json-schema.org/schema') return DRAFT_4
  return DRAFTS.find((draft) => bare(draft.uri) === address)
}

/** As in Confluent's registry, a missing or unknown `$schema` means draft 7. */
export function draftOf(document: Json, fallback = DRAFT_7): Draft {
  const uri = isJsonObject(document) ? document.get('$schema') : undefined
  return (typeof uri === 'string' ? draftAt(uri) : undefined) ?? fallback
}

/** Throws {@link InvalidSchema}. `text` is what `document` was read from. */
export function checkAgainstDraft(document: Json, text: string): void {
  const draft = draftOf(document)
  const validate = validatorOf(draft)
  if (validate(JSON.parse(text))) return
  const errors = validate.errors ?? []
  // The validator lives on, and its errors hold the user's schema.
  validate.errors = null
  throw new InvalidSchema(describe(errors, draft))
}

const validators = new Map<Draft, ValidateFunction>()

function validatorOf(draft: Draft): ValidateFunction {
  let validate = validators.get(draft)
  if (validate === undefined) {
    // Confluent accepts lists that are empty or repeat a value, such as `"required": []` in
    // draft 4. Ajv would also take quadratic time to look for repetitions.
    const ajv = draft.newAjv().removeKeyword('uniqueItems').removeKeyword('minItems')
    validate = present(ajv.getSchema(draft.uri), `Ajv lacks ${draft.uri}`) as ValidateFunction
    validators.set(draft, validate)
  }
  return validate
}

/** Where a keyword has several forms, Ajv reports each. The deepest error is that of the form meant. */
function describe(errors: readonly ErrorObject[], draft: Draft): string {
  const { instancePath, data } = errors.reduce((deepest, error) =>
    error.instancePath.length > deepest.instancePath.length ? error : deepest,
  )
  const demands = errors
    .filter((error) => error.instancePath === instancePath && error.keyword !== 'anyOf')
    .map(demandOf)
  const found = typeof data === 'string' ? excerpt(data) : shortened(JSON.stringify(data))
  return `#${shortened(instancePath)} is ${found}, but in draft ${draft.name} it must ${[...new Set(demands)].join(', or ')}`
}

function demandOf({ keyword, params, message = '' }: ErrorObject): string {
  if (keyword === 'enum') return `be one of ${(params['allowedValues'] as string[]).join(', ')}`
  if (keyword !== 'type') return message.replace(/^must /, '')
  const type = String(params['type'])
  if (type === 'object,boolean') return 'be a schema (an object, true or false)'
  return `be ${/^[aio]/.test(type) ? 'an' : 'a'} ${type}`
}
