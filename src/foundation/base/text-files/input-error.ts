/**
 * The user's input cannot be read. The message says what was found and what was expected; the
 * caller adds the file and the line.
 */
export class InputError extends Error {
  override readonly name = 'InputError'
  readonly code = 'BAD_INPUT'
}
