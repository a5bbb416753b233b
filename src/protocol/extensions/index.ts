/** Highwater's own APIs. They are no part of the library `highwater/protocol`. */
export * from './32001-http-call.ts'
export * from './32002-act-as-user.ts'
export * from './32003-restore-append.ts'
export * from './32004-hold-transactions.ts'
export * from './32005-load-share-partitions.ts'
export * from './32006-append-at-end.ts'
export * from './32007-erase-records.ts'
export * from './32008-probe-disks.ts'
export * from './32009-flush-group.ts'
export * from './32010-describe-stalls.ts'
export { HIGHWATER_SOFTWARE_NAME, highwaterApis } from './apis.ts'
export {
  actAsUserInSasl,
  ARCHIVER_CLIENT_ID,
  legacyEncodings,
  refusePrefixedFrame,
} from './legacy-encodings.ts'
export type { LegacyEncoding } from './legacy-encodings.ts'
