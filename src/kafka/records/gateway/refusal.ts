import type { RecordError, BatchRefusal } from './check-rules.ts'

/** Refuses a batch. `recordErrors` lists the records that caused the refusal, if any. */
export function refuse(
  kind: BatchRefusal['kind'],
  message: string,
  recordErrors: readonly RecordError[] = [],
): BatchRefusal {
  return { kind, message, recordErrors }
}
