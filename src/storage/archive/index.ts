export { Archiver } from './archiver/archiver.ts'
export type { ArchiverEvent, ArchiverOptions, ArchiverStatus, Line } from './archiver/contracts.ts'
export { ArchiveError, isDamage } from './errors.ts'
export type { ArchiveErrorCode } from './errors.ts'
export { parseArchiveKey } from './format/cipher.ts'
export type { ArchiveIdentity } from './format/identity.ts'
export { ReadRetries, WAIT_MS_DEFAULT } from './folder.ts'
export { clauseOf, sourceIdOf } from './format/lines.ts'
export type { ForkCause } from './format/lines.ts'
export { completeUntilMsOf, sizeOf } from './point.ts'
export type {
  ArchivedLog,
  Block,
  Extent,
  Gap,
  Pack,
  Point,
  PointContent,
  PointSummary,
} from './point.ts'
export { inStoredOrder } from './reading/blocks.ts'
export type { LogExtent } from './reading/blocks.ts'
export { beginningOf, findArchives, findLines, warningOfLines } from './reading/find.ts'
export { describeGap } from './reading/gaps.ts'
export { ArchiveReader } from './reading/reader.ts'
export { isStandIn, Salvage, withStandIns } from './reading/salvage.ts'
export type { Hole } from './reading/salvage.ts'
export type { OnProgress, Problem, Verdict } from './reading/verify.ts'
export type {
  Ancestry,
  Fetched,
  LogBounds,
  Reading,
  Source,
  SourceFile,
  FetchRange,
} from './source.ts'
export { ArchiveWriter } from './writing/writer.ts'
export { isArchiveId } from './format/identity.ts'
