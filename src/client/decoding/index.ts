/**
 * Decodes record keys and values for display. Does no I/O, and is free of Node's modules: the
 * console's page imports it too. Avro and Protobuf are in `codecs/`, and the internal topics are in
 * `internal/`.
 */
export {
  fromBase64,
  fromHex,
  fromText,
  indentJson,
  isJson,
  lossyText,
  toBase64,
  toChars,
  toHex,
  toText,
  unescapeJson,
} from './bytes.ts'
export { RecordDecoder } from './decoder.ts'
export type { Compiled, DecodedRecord, Problem, Reading, TopicDecoder } from './decoder.ts'
export { frameOf, partOf, readFrame, writeFrame } from './frame.ts'
export { bytesToJson, toJsonLine } from './json-line.ts'
export type { LineRecord } from './json-line.ts'
export { encodeNumber, guessNumber, isNumberFormat, NUMBER_FORMATS, numberOf } from './numbers.ts'
export type { NumberFormat } from './numbers.ts'
export { SCHEMA_NAMES } from './schema.ts'
export type { Codec, DecodedParts, FieldType, Part, Schema, SchemaId, Shown } from './schema.ts'
