/** Security settings that cannot be used. The message names the key, and never holds a secret. */
export class SecurityConfigError extends Error {
  override readonly name = 'SecurityConfigError'
}
