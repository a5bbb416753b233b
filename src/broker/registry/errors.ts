/**
 * The error with which the registry refuses a request, and Confluent's error codes. Clients branch
 * on the codes, and the HTTP status is their first three digits.
 */
const CODES = {
  badRequest: 400,
  noRoute: 404,
  wrongMethod: 405,
  wrongMediaType: 415,
  busy: 503,
  bug: 500,
  notLoggedIn: 40_101,
  forbidden: 40_301,
  noSubject: 40_401,
  noVersion: 40_402,
  noSchema: 40_403,
  subjectDeleted: 40_404,
  subjectNotDeleted: 40_405,
  versionDeleted: 40_406,
  versionNotDeleted: 40_407,
  noOwnConfig: 40_408,
  noOwnMode: 40_409,
  incompatible: 40_901,
  invalidSchema: 42_201,
  invalidVersion: 42_202,
  invalidConfig: 42_203,
  invalidMode: 42_204,
  notPermitted: 42_205,
  isReferenced: 42_206,
  invalidSubject: 42_208,
  tooLarge: 42_209,
  storeFailed: 50_001,
  timedOut: 50_002,
  noLeader: 50_004,
} as const

/** Ends a request with an error for its client. */
export class RegistryRefusal extends Error {
  override readonly name = 'RegistryRefusal'
  readonly kind: keyof typeof CODES
  /** Our explanation, where clients compare the message with Confluent's. */
  readonly detail: string | undefined

  constructor(kind: keyof typeof CODES, message: string, detail?: string) {
    super(message)
    this.detail = detail
    this.kind = kind
  }

  get code(): number {
    return CODES[this.kind]
  }

  get status(): number {
    return Number(String(this.code).slice(0, 3))
  }
}

export function invalidSchema(reason: string): RegistryRefusal {
  return new RegistryRefusal('invalidSchema', `Invalid schema: ${reason}`)
}

export function schemaNotFound(detail: string): RegistryRefusal {
  return new RegistryRefusal('noSchema', 'Schema not found', detail)
}

export function nodeIsStopping(): RegistryRefusal {
  return new RegistryRefusal('noLeader', 'This node is stopping: ask another')
}

/** @param feature in the plural */
export function notImplemented(feature: string): RegistryRefusal {
  return new RegistryRefusal(
    'notPermitted',
    `Highwater's schema registry does not implement ${feature}`,
  )
}
