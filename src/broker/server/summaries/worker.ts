/**
 * The entry point of a worker thread that decompresses produced batches and validates their
 * records. It returns only a summary of each batch, not the decompressed bytes.
 */
import { serveJobs } from '#foundation/io/node/jobs'
import { summarizeBatch } from '#kafka/records'

serveJobs(summarizeBatch)
