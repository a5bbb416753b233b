export type { MissingRange } from './damage.ts'
export { logNameOf, METADATA_FILE, partitionOfLog } from './names.ts'
export type { ArchivedPartition } from './names.ts'
export { decodeMetadataFile, encodeMetadataFile, metadataFileParts } from './metadata-file.ts'
