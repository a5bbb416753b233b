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
export type { Fetched, LogBounds, Reading, Source, SourceFile, Want } from './source.ts'
