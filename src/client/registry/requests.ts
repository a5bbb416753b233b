/** Sends a request to a schema registry's servers. Its error messages contain no secrets. */
import * as v from 'valibot'
import type { FetchJson } from '#foundation/io'
import type { RegistryAccess } from './access.ts'

/** Those of Confluent's error codes on which this client acts. */
export const REFUSALS = { notLoggedIn: 40_101, noSubject: 40_401, invalidSchema: 42_201 } as const

interface Failure {
  /** Missing if no server answered. */
  readonly status?: number | undefined
  readonly errorCode?: number
  /** The registry's own words. */
  readonly detail?: string
}

/** The registry did not do what it was asked. The message holds no secret. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError'
  readonly code: 'SCHEMA_REGISTRY' | 'UNREACHABLE'
  readonly status: number | null
  readonly errorCode: number | null
  readonly detail: string

  constructor(message: string, failure?: Failure) {
    super(message)
    this.code = failure === undefined || isFinal(failure) ? 'SCHEMA_REGISTRY' : 'UNREACHABLE'
    this.status = failure?.status ?? null
    this.errorCode = failure?.errorCode ?? null
    this.detail = failure?.detail ?? ''
  }
}

/** Another server would say the same. */
function isFinal({ status }: Failure): boolean {
  return status !== undefined && status < 500
}

/** Null if the registry refuses with one of these statuses. */
export async function orAbsent<T>(answer: Promise<T>, statuses = [404]): Promise<T | null> {
  try {
    return await answer
  } catch (error) {
    if (error instanceof RegistryError && statuses.includes(error.status ?? 0)) return null
    throw error
  }
}

export interface RegistryOptions {
  readonly access: RegistryAccess
  readonly fetchJson: FetchJson
  readonly timeoutMs: number
  /** Says where the user can set a login. */
  readonly loginAdvice: string
}

export interface Request<S extends v.GenericSchema> {
  /** Worded to follow "Cannot". */
  readonly action: string
  readonly method?: 'POST' | 'PUT' | 'DELETE'
  readonly path: string
  readonly body?: object
  readonly answer: S
}

const refusal = v.object({ error_code: v.number(), message: v.string() })

export class Requests {
  readonly #options: RegistryOptions
  /** The server that answered last. One that is down must not cost each request a timeout. */
  #first = 0

  constructor(options: RegistryOptions) {
    this.#options = options
  }

  /**
   * Asks the servers in turn, until one does it or refuses it. So a request must be safe to repeat.
   * Rejects with {@link RegistryError}.
   */
  async send<S extends v.GenericSchema>(request: Request<S>): Promise<v.InferOutput<S>> {
    const { access, fetchJson, timeoutMs, loginAdvice } = this.#options
    const { action, method = 'GET', path, body } = request
    const servers = [...access.entries()]
    let failure: Failure & { readonly reason: string } = { reason: 'it has no server' }
    for (const [index, server] of [...servers.splice(this.#first), ...servers]) {
      const given = server.authorization
      const authorization = typeof given === 'function' ? await given() : given
      const headers = authorization === null ? {} : { Authorization: authorization }
      try {
        // A redirect is an error, because it could lead away from the configured registry.
        const url = `${server.url}/${path}`
        const json = await fetchJson(url, timeoutMs, method, 'error', headers, body)
        const answer = v.safeParse(request.answer, json)
        if (answer.success) {
          this.#first = index
          return answer.output
        }
        failure = { reason: "its answer is not that of Confluent's API" }
      } catch (error) {
        failure = explain(error as Error, authorization, loginAdvice)
        if (!isFinal(failure)) continue
        this.#first = index
        break
      }
    }
    throw new RegistryError(`Cannot ${action}: ${failure.reason}`, failure)
  }
}

function explain(
  error: Error & { status?: number; answer?: unknown },
  authorization: string | null,
  loginAdvice: string,
): Failure & { reason: string } {
  const { status, answer, message } = error
  if (error instanceof SyntaxError) return { reason: "the registry's answer is not JSON" }
  if (status === undefined) return { reason: `the registry is out of reach: ${message}` }
  const reason = `the registry answered with status ${status}`
  // Only a registry's own refusal is quoted. What a proxy says may repeat the login.
  if (status === 401) {
    const login = authorization === null ? `and wants a login: ${loginAdvice}` : 'to the login'
    const code = v.is(refusal, answer) && { errorCode: answer.error_code }
    return { status, ...code, reason: `${reason} ${login}` }
  }
  if (!v.is(refusal, answer)) {
    const doubt =
      status === 404 ? ", and not as a registry would. Is that the registry's port?" : ''
    return { status, reason: `${reason}${doubt}` }
  }
  const detail = withoutLogin(answer.message, authorization)
  return {
    status,
    errorCode: answer.error_code,
    detail,
    reason: `${detail} (${answer.error_code})`,
  }
}

function withoutLogin(text: string, authorization: string | null): string {
  const [scheme, credential] = authorization?.split(' ') ?? []
  if (!credential) return text
  const plain = scheme === 'Basic' ? Buffer.from(credential, 'base64').toString() : credential
  return text.replaceAll(credential, '[hidden]').replaceAll(plain, '[hidden]')
}
