export type TestClusterErrorCode =
  /** An option or argument cannot be used. */
  | 'INVALID_ARGUMENT'
  /** A wait reached its limit. */
  | 'TIMED_OUT'
  /** The cluster refused an operation, or could not carry it out. */
  | 'FAILED'
  /** The cluster was closed. */
  | 'CLOSED'
  /** Clients left connections open, and the option `openConnections` is `throw`. */
  | 'OPEN_CONNECTIONS'
  /** An existing Kafka cannot do this. */
  | 'NEEDS_OWN_CLUSTER'
  /** The topic is on an existing Kafka, and this run did not create it. */
  | 'NOT_OWNED'

/** Every error of `highwater/testing`. The code is stable; the message is for people. */
export class TestClusterError extends Error {
  override readonly name = 'TestClusterError'
  readonly code: TestClusterErrorCode

  constructor(code: TestClusterErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options)
    this.code = code
  }
}

export function closedError(): TestClusterError {
  return new TestClusterError('CLOSED', 'Cannot use the test cluster: it is closed')
}

export function messageOf(error: unknown): string {
  return (error as Partial<Error> | null)?.message ?? String(error)
}
