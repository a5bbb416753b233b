/**
 * Exports the decoders for the records of the coordinators' internal topics. This loads the
 * coordinators, so import it only when it is needed.
 */
export { internalDecoder, plainJson, readInternalRecord } from './records.ts'
