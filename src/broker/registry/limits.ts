/**
 * The registry's limits. docs/guides/schema-registry.md documents them, and `src/kafka/schemas/format.ts`
 * has two more.
 */

/** A record in the topic. It fits a batch of Kafka's default size. */
export const RECORD_BYTES_MAX = 1_000_000
/** What a client sends, without white space and comments. A longer schema would not fit a record. */
export const SCHEMA_LENGTH_MAX = 1_000_000
/** Leaves room for the white space of a schema of the largest size. */
export const BODY_BYTES_MAX = 4 * 1024 * 1024
/** Room for the most references. The broker's thread parses the body, and sorts its metadata. */
export const BODY_VALUES_MAX = 10_000
/** That of a new version as JSON, with what it inherits. */
export const METADATA_LENGTH_MAX = 250_000
export const SUBJECT_LENGTH_MAX = 1_024
/** The schemas that one schema refers to, directly or through others, and all their text. */
export const DEPENDENCIES_MAX = 1_000
export const DEPENDENCY_LENGTH_MAX = 8 * 1024 * 1024
export const LIST_BYTES_MAX = 64 * 1024 * 1024

/** All requests that a node is working on, and their bodies. */
export const OPEN_REQUESTS_MAX = 4_096
export const OPEN_BODY_BYTES_MAX = 64 * 1024 * 1024

/** After this time a request begins no further step. It outlasts a failover. */
export const REQUEST_MS = 15_000
/** One parse or one comparison. This is wall time, so it proves nothing about the schema. */
export const INSPECTION_MS = 10_000
