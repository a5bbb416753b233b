/** Small utilities that all other modules may use. */
export { assert, AssertionError, describeBug, present, unreachable } from './assert.ts'
export { retryDelayMs } from './backoff.ts'
export { BufferPool, POOLED_BYTES_MIN } from './buffer-pool.ts'
export { closestKey } from './closest-key.ts'
export { copyBytes } from './copy-bytes.ts'
export { inChunksOf } from './chunks.ts'
export { crc32c, joinCrc32c } from './crc32c.ts'
export { Fifo } from './fifo.ts'
export { escapeHidden, unicodeEscape } from './hidden-characters.ts'
export {
  INT16_MAX,
  INT32_MAX,
  INT32_MIN,
  INT64_MAX,
  INT64_MIN,
  putInt32,
  readInt64,
  setInt64,
  writeInt64,
} from './int64.ts'
export {
  DEAD_PREFIX,
  DELAYED_SUFFIX,
  queueOfDeadLetterTopic,
  queueOfTopic,
  queueTopicsByRole,
  STATE_SUFFIX,
  stateTopicOfQueue,
  topicsOfQueue,
  UNREGISTERED_CONTROLLER_TEXT,
} from './job-queues.ts'
export {
  evidenceTopicOf,
  NO_RETENTION,
  OWNER_EVIDENCE,
  OWNER_GUARD_KEY,
  ownerText,
  possibleOwnersOf,
  possibleTopicsOf,
  QUEUE_MARK,
} from './owners.ts'
export type { OwnedTopic, OwnerName, TopicRole } from './owners.ts'
export {
  classOf,
  isOfClass,
  isRootPrototype,
  located,
  lostByJson,
  refusedPrimitive,
} from './json-values.ts'
export { countWhile, isSameList, NO_ITEMS, slices, sortedByText, shrinkToFit } from './lists.ts'
export { manualPage } from './manual.ts'
export { MinHeap } from './min-heap.ts'
export { optionsProblem } from './options.ts'
export type { OptionNames } from './options.ts'
export { threadEntry } from './package-files.ts'
export { loadPackage, MISSING_FILES_ADVICE, moduleUrl } from './packages.ts'
export type { LazyPackage } from './packages.ts'
export {
  byTopic,
  comparePartitions,
  indexesByTopic,
  partitionKey,
  PartitionMap,
  partitionName,
  partitionsOf,
} from './partitions.ts'
export type { TopicPartition } from './partitions.ts'
export { decodeStop, encodeStop, MACHINE_STOPS, MachineStops } from './machine-stops.ts'
export type { MachineStop, StopKind } from './machine-stops.ts'
export { allowsPrivateHooks, imitatesNode, setV8Flags, zlibDecoderOf } from './private-hooks.ts'
export type { ZlibDecoder } from './private-hooks.ts'
export { Prng } from './prng.ts'
export { counted, formatAgo, formatSize, isoTime, someOf } from './readable.ts'
export { anchored, JAVA_PATTERN_WANTED, javaRegExp } from './regex/java.ts'
export { compileRe2 } from './regex/re2.ts'
export type { Re2Pattern } from './regex/re2.ts'
export { withoutSecrets } from './secrets.ts'
export { Semaphore } from './semaphore.ts'
export { decodeByMark, textOfFile, UNMARKED_UTF16 } from './text/index.ts'
export { msUntilNextMultiple } from './tick.ts'
export { TokenBucket } from './token-bucket.ts'
export { parseDuration, parseSize, plainSetting } from './units/index.ts'
export {
  isUuid,
  METADATA_TOPIC_ID,
  randomUuid,
  uuidFromBytes,
  uuidToBytes,
  ZERO_UUID,
} from './uuid.ts'
export type { Uuid } from './uuid.ts'
export * as varint from './varint.ts'
export * as wasm from './wasm.ts'
export { diskStateText, stalledCommitsText } from './stalls.ts'
export type { DiskReading, DiskState, StalledCommits } from './stalls.ts'
