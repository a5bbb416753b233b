/** The interfaces through which all other code uses time, disk, network, randomness and telemetry. */
export { replaceAtomically, statAsync, writeDurably, writeWholeFile } from './async-disk.ts'
export type { AsyncDisk, AsyncFile } from './async-disk.ts'
export { nextTurn, sleep, within, withoutJumps } from './clock.ts'
export type { Clock, JumpingClock, Timer } from './clock.ts'
export { contain } from './contain.ts'
export { DIRECT_PAGE_BYTES, DiskError } from './disk.ts'
export { diskRelativeTo, workingDirectory } from './anchored-disk.ts'
export { DirLock } from './lock/dir-lock.ts'
export type { LockChecks } from './lock/dir-lock.ts'
export { HOLDER_FILE, LOCK_FILE } from './lock/file-lock.ts'
export type { FileLock, Stamp } from './lock/file-lock.ts'
export type {
  DirectoryEntry,
  Disk,
  DiskErrorCode,
  DirectFile,
  DiskFile,
  DiskSpace,
  FileStat,
  OpenMode,
} from './disk.ts'
export type { Entropy } from './entropy.ts'
export type { FetchJson, WebRequest } from './fetch.ts'
export { folderStore } from './folder-store.ts'
export { ForwardingDisk, ForwardingFile } from './forwarding-disk.ts'
export { waitingForHeldFiles } from './held-files.ts'
export { Histogram, LATENCY_BUCKETS_MS } from './histogram.ts'
export type { HistogramStats } from './histogram.ts'
export type { Io } from './io.ts'
export type { JobDone, JobPool } from './jobs.ts'
export { isThreshold, LOGGERS, loggerOf, LogLevels, ROOT_LOGGER, THRESHOLDS } from './log-levels.ts'
export type { LogLevel, Threshold } from './log-levels.ts'
export { LogLimiter } from './log-limiter.ts'
export { MetricRegistry, samplesOf } from './metric-registry.ts'
export { isLoopback, NetworkError, tlsOf } from './network.ts'
export type {
  Connection,
  ConnectOptions,
  Listener,
  ListenOptions,
  Network,
  NetworkErrorCode,
} from './network.ts'
export { ObjectStoreError } from './object-store.ts'
export type {
  ByteRange,
  ListCursor,
  ObjectPage,
  ObjectStore,
  OpenObjectStore,
  S3Settings,
  StoreErrorCode,
  StoreSettings,
} from './object-store.ts'
export type { HttpPeer, PlainHandler, PlainRequest, PlainResponse } from './plain-http.ts'
export { StoreCalls } from './store-calls.ts'
export type {
  TlsClientOptions,
  TlsFailure,
  TlsNetwork,
  TlsOptions,
  TlsPeer,
  TlsServerOptions,
  TlsVersion,
} from './tls.ts'
export type { LogFields, Metric, Metrics, Sample, Samples, Telemetry } from './telemetry.ts'
export { TimeSlice, Yielder, TimeSliceScheduler } from './time-slices.ts'
export type { TimeSliceSource } from './time-slices.ts'
export { errorAttributes } from './instrumentation.ts'
export type { Attributes, Instrument, Instrumentation, Span } from './instrumentation.ts'
export { hostInstrumentation } from './node/opentelemetry.ts'
export type { Usage } from './usage.ts'
export { aborted, sleepUnlessAborted, repeat, unlessAborted, Wakeup } from './waiting.ts'
export {
  createPrivateFile,
  diskAtRealPath,
  fileIdOf,
  isFileLocked,
  withProcessKeptAlive,
  keepThreadsForOthers,
  machineMs,
  nodeClientIo,
  nodeClock,
  nodeDisk,
  NodeDiskFile,
  nodeEntropy,
  isPrivateUrl,
  nodeFetchJson,
  nodeFetchJsonAs,
  nodeIo,
  nodeOpenObjectStore,
  nodePbkdf2,
  nodeUsage,
  openFilesMax,
  preventSystemdRestart,
  realPathOf,
  realPathSoFar,
  returnMemoryWhenIdle,
  saveCompileCache,
  serveHttp,
  servePlainHttp,
  systemdNotifier,
  thisProcess,
} from './node/index.ts'
export type {
  HttpHandler,
  HttpServer,
  NodeIoOptions,
  NodeTelemetryOptions,
  ProcessIdentity,
} from './node/index.ts'
export { inMicrotask } from './node/timers/index.ts'
