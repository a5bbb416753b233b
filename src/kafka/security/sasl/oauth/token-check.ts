/** Checks JSON Web Tokens as Apache Kafka's BrokerJwtValidator does (KIP-768). */
import type { JSONWebKeySet, JWTPayload, JWTVerifyGetKey, JWTVerifyOptions } from 'jose'
import type { Io } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import { SecurityConfigError } from '../../config-error.ts'
import { readSetting } from '../keys.ts'
import { loginOf, NO_BYTES, refused } from '../mechanism.ts'
import type { Verdict } from '../mechanism.ts'
import { parseObject, readEndpoint } from './provider.ts'
import { keyNamesOf, SigningKeys } from './signing-keys.ts'

export type TokenCheck = (token: string) => Promise<Verdict>

const ISSUER = 'sasl.oauthbearer.expected.issuer'
const AUDIENCE = 'sasl.oauthbearer.expected.audience'
const ANY_ISSUER = 'sasl.oauthbearer.allow.unverified.issuer'
const ANY_AUDIENCE = 'sasl.oauthbearer.allow.unverified.audience'

/** Only public-key algorithms: with a shared key, all who can read the key set could sign. */
const ALGORITHMS = 'RS256 RS384 RS512 PS256 PS384 PS512 ES256 ES384 ES512 EdDSA Ed25519'.split(' ')
/** The header is parsed before the signature is checked, so its size is limited. */
const HEADER = /^[\w-]{1,16384}(?=\.)/

/** Throws SecurityConfigError. */
export function readTokenCheck(lookup: KeyLookup, io: Io, keys = readKeys(lookup, io)): TokenCheck {
  const userClaim = readSetting(lookup, 'sasl.oauthbearer.sub.claim.name')
  const skewSeconds = readSetting(lookup, 'sasl.oauthbearer.clock.skew.seconds')
  const issuer = readSetting(lookup, ISSUER) ?? ''
  const audience = [...readSetting(lookup, AUDIENCE)]
  const refusesAudience = refusesEveryAudience(lookup)
  const rules: JWTVerifyOptions = {
    algorithms: ALGORITHMS,
    requiredClaims: ['exp', 'iat'],
    clockTolerance: skewSeconds,
    ...(issuer !== '' && { issuer }),
    ...(audience.length > 0 && { audience }),
  }
  return async (token) => {
    const header = HEADER.exec(token)?.[0]
    if (header === undefined) return refused('the token is not a JSON Web Token')
    const [keyName] = keyNamesOf(parseObject(Buffer.from(header, 'base64url').toString()))
    const keySet = await keys.forKey(keyName)
    if (keySet === null)
      return { kind: 'unavailable', reason: "the provider's keys are not loaded" }
    const nowMs = io.clock.wallMs()
    const claims = await verify(token, keySet, { ...rules, currentDate: new Date(nowMs) })
    if (typeof claims === 'string') return refused(`the token is invalid (${claims})`)
    if (refusesAudience && claims.aud !== undefined)
      return refused(`the token has an audience, but ${AUDIENCE} is not set`)
    const user = claims[userClaim]
    if (typeof user !== 'string' || user.trim() === '')
      return refused(`the token has no user name in its claim "${userClaim}"`)
    const endMs = (claims.exp ?? 0) * 1000
    // If the token passed only thanks to the allowed clock skew, it lasts until that has run out.
    const expiresAtMs = endMs > nowMs ? endMs : endMs + skewSeconds * 1000
    return { kind: 'accepted', reply: NO_BYTES, login: loginOf(user, 'OAUTHBEARER', expiresAtMs) }
  }
}

/** A token that names an audience is only for those who know that they are meant (RFC 7519, 4.1.3). */
function refusesEveryAudience(lookup: KeyLookup): boolean {
  return !readSetting(lookup, ANY_AUDIENCE) && readSetting(lookup, AUDIENCE).length === 0
}

/** The settings for which Apache Kafka 4.4 refuses to start. Each completes "Listener NAME". */
export function tokenWarnings(lookup: KeyLookup): string[] {
  const warnings: string[] = []
  if (!readSetting(lookup, ANY_ISSUER) && !readSetting(lookup, ISSUER)) {
    warnings.push(
      `accepts tokens of every issuer that shares the provider's keys, such as another tenant. Set ${ISSUER}, or ${ANY_ISSUER}=true if that is intended`,
    )
  }
  if (refusesEveryAudience(lookup)) {
    warnings.push(
      `refuses every token that has an audience. Set ${AUDIENCE}, or ${ANY_AUDIENCE}=true to accept tokens that were made for other applications`,
    )
  }
  return warnings
}

/** Throws SecurityConfigError. */
export function readKeys(lookup: KeyLookup, io: Io, previous?: SigningKeys): SigningKeys {
  const key = 'sasl.oauthbearer.jwks.endpoint.url'
  const url = readEndpoint(lookup, key)
  const refreshMs = readSetting(lookup, 'sasl.oauthbearer.jwks.endpoint.refresh.ms')
  try {
    return new SigningKeys(io, url, refreshMs, previous)
  } catch (error) {
    throw new SecurityConfigError(`Cannot use ${key}: ${(error as Error).message}`)
  }
}

/** Each key set's keys are imported once. */
const imported = new WeakMap<JSONWebKeySet, JWTVerifyGetKey>()

/** Returns the claims, or why the token is invalid. */
async function verify(
  token: string,
  keySet: JSONWebKeySet,
  rules: JWTVerifyOptions,
): Promise<JWTPayload | string> {
  const { createLocalJWKSet, errors, jwtVerify } = await import('jose')
  const keys = imported.getOrInsertComputed(keySet, () => createLocalJWKSet(keySet))
  const verifyWith = async (key: JWTVerifyGetKey): Promise<JWTPayload | Error> => {
    try {
      return (await jwtVerify(token, key, rules)).payload
    } catch (error) {
      // The caller tells claims from errors by their class.
      return error instanceof Error ? error : new Error('it cannot be checked')
    }
  }
  let result = await verifyWith(keys)
  // Several keys fit a token without a key id. Its signature shows which one is meant.
  if (result instanceof errors.JWKSMultipleMatchingKeys) {
    for await (const key of result) {
      result = await verifyWith(() => key)
      if (!(result instanceof errors.JWSSignatureVerificationFailed)) break
    }
  }
  // This kind of error quotes the token's header, which a stranger wrote.
  if (result instanceof errors.JOSENotSupported) return 'its header is not supported'
  return result instanceof Error ? result.message : result
}
