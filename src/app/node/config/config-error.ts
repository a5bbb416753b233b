/** A configuration that cannot be used: names the key, what was found and what is allowed. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'
  readonly code = 'INVALID_CONFIG'
}

/**
 * Other nodes have shown that this one must not run on its disk. A service manager must not try again
 * and again, because the start could succeed once they are down.
 */
export class RefusedByPeers extends ConfigError {}
