/**
 * The schema registry's JSON Schema format: parses and compares schemas of the drafts 4, 6, 7,
 * 2019-09 and 2020-12.
 */
import type { Format } from '../format.ts'
import { isJsonLongerThan, isJsonObject, printJson, readJson } from '../json-text.ts'
import type { Json } from '../json-text.ts'
import { findIncompatibilities } from './compare/verdicts.ts'
import { checkAgainstDraft } from './drafts.ts'
import { readShapes } from './read-shapes.ts'
import { Documents } from './references.ts'
import type { Subschema } from './shape.ts'

interface JsonSchema {
  readonly json: Json
  readonly root: Subschema
}

export const jsonFormat: Format<JsonSchema> = {
  isLongerThan: isJsonLongerThan,
  parse(text, dependencies, isStored) {
    const json = readJson(text)
    // This comes first, because it limits the nesting that the other two meet.
    const documents = new Documents(json, dependencies)
    if (!isStored) checkAgainstDraft(json, text)
    return { json, root: readShapes(documents, isStored) }
  },
  print: ({ json }, normalize) => printJson(json, { sortsKeys: normalize }),
  identity: ({ json }) => printJson(json),
  render: () => null,
  fieldNames({ json }) {
    const properties = isJsonObject(json) ? json.get('properties') : undefined
    return isJsonObject(properties) ? [...properties.keys()] : []
  },
  compare: (next, old, comparison) => findIncompatibilities(next.root, old.root, comparison),
}
