import { indentJson, isJson } from '../decode/bytes.ts'
import type { SubjectVersion } from '../state/contract.ts'

/** Registries store JSON on one line, and Protobuf as a `.proto` file. */
export function readable({ type, text }: SubjectVersion): string {
  return type !== 'PROTOBUF' && isJson(text) ? indentJson(text) : text.trimEnd()
}
