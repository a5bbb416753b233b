import type { RecordError, Refusal } from './check-rules.ts'

/** Refuses a batch. `recordErrors` lists the records that caused the refusal, if any. */
export function refuse(
  kind: Refusal['kind'],
  message: string,
  recordErrors: readonly RecordError[] = [],
): Refusal {
  return { kind, message, recordErrors }
}
