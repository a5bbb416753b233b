export { array, field, fieldOf, nullable, struct } from './composites.ts'
export { message } from './message.ts'
export type { Decoded, Draft, Message, MessageInfo } from './message.ts'
export {
  bool,
  bytes,
  cutString,
  float64,
  int16,
  int32,
  int64,
  int8,
  records,
  requiredRecords,
  string,
  STRING_BYTES_MAX,
  text,
  uint16,
  uint32,
  uuid,
} from './primitives.ts'
export { Reader, UnwritableError, WireError } from './reader.ts'
export type {
  Codec,
  Context,
  DecodedShape,
  DraftShape,
  Field,
  FieldOptions,
  Kind,
  Shape,
  Steps,
  StepwiseCodec,
  Type,
} from './types.ts'
export { Writer } from './writer.ts'
