/**
 * Exports the interface and the helpers that all schema formats share. Each format has an
 * `index.ts` of its own, so that it loads alone.
 */
export { InvalidSchema } from './format.ts'
export type { Comparison, Dependency, Direction, Format, Incompatibility } from './format.ts'
export { isJsonArray, isJsonObject, JsonNumber, printJson, readJson } from './json-text.ts'
export type { Json, JsonArray, JsonObject } from './json-text.ts'
