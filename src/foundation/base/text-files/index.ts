/** Decodes the files that users write, and refuses those that cannot be read without a guess. */
export { decodeSecretText, decodeText, decodeUtf8, toUtf8 } from './decode.ts'
export { InputError } from './input-error.ts'
export { decodeProperties } from './properties.ts'
