/** Reads what an S3 server answers: listings, ranges and errors. The XML is flat enough for patterns. */
import { ObjectStoreError } from '../../object-store.ts'
import type { ByteRange, ListCursor, ObjectPage, StoreErrorCode } from '../../object-store.ts'
import type { HttpAnswer } from '../network/http-client.ts'
import type { S3Address } from './s3-address.ts'
import { oddityOf, quotable } from './s3-credentials.ts'
import type { Credentials } from './s3-credentials.ts'

export interface Listing extends ObjectPage {
  /** Each ends in `/`. */
  readonly folders: readonly string[]
}

/**
 * Reads an answer to ListObjectsV2. Cleaning trusts listings, so anything doubtful is an error.
 *
 * @param prefix and `cursor` are those of the request. All keys are the bucket's.
 */
export function readListing(body: Buffer, prefix: string, cursor?: ListCursor): Listing {
  const [xml] = elementsOf(body.toString(), 'ListBucketResult')
  const isTruncated = textOf(xml ?? '', 'IsTruncated')?.trim()
  if (xml === undefined || (isTruncated !== 'true' && isTruncated !== 'false')) {
    throw notS3('is no listing')
  }
  const objects = elementsOf(xml, 'Contents').map((entry) => ({
    key: textOf(entry, 'Key') ?? '',
    sizeBytes: Number(textOf(entry, 'Size')),
  }))
  const folders = elementsOf(xml, 'CommonPrefixes').map((entry) => textOf(entry, 'Prefix') ?? '')
  const names = [...objects.map(({ key }) => key), ...folders]
  const isAsked = names.every((name) => name !== '' && name.startsWith(prefix))
  if (!isAsked || !objects.every(({ sizeBytes }) => Number.isSafeInteger(sizeBytes))) {
    throw notS3('lists something else than was asked for')
  }
  if (isTruncated === 'false') return { objects, folders, next: null }
  const token = textOf(xml, 'NextContinuationToken')
  if (!token || (cursor !== undefined && 'token' in cursor && cursor.token === token)) {
    throw notS3('is a page that leads to no next one, as ListObjectsV2 must')
  }
  return { objects, folders, next: { token } }
}

/**
 * The wanted bytes of an answer to GetObject. `Content-Range` says what the body is, whatever the
 * status: `rclone serve s3` sends a range with 200. A server that ignores ranges sends all, without
 * that header. Too few bytes are an error here, because a reader would take them for damage.
 */
export function readRange({ status, headers, body }: HttpAnswer, range: ByteRange): Buffer {
  const { position, sizeBytes } = range
  const header = headers['content-range']
  if (header === undefined && status !== 206) return body.subarray(position, position + sizeBytes)
  const [, first, total] = /^bytes (\d+)-(?:-1|\d+)\/(\d+|\*)$/.exec(header ?? '') ?? []
  const bodyEnd = Number(first) + body.length
  const wantedEnd = Math.min(position + sizeBytes, total === '*' ? bodyEnd : Number(total))
  if (body.length === 0 && !(wantedEnd > position)) return body
  if (!(Number(first) <= position && bodyEnd >= wantedEnd)) {
    throw notS3('holds another range than was asked for')
  }
  return body.subarray(position - Number(first), wantedEnd - Number(first))
}

/** @param what completes "the answer …" */
export function notS3(what: string): ObjectStoreError {
  const advice = 'check that backup.s3.endpoint is the address of an S3 server'
  return new ObjectStoreError('OTHER', `the answer ${what}; ${advice}`)
}

/** Only S3's own word counts: a 404 may also come from a proxy, or mean the bucket. */
export function isNoSuchKey({ status, body }: HttpAnswer): boolean {
  return status === 404 && textOf(body.toString(), 'Code') === 'NoSuchKey'
}

export interface Asked {
  readonly address: S3Address
  readonly credentials: Credentials
  /** What the request needs, such as `s3:PutObject`. */
  readonly permission: string
}

/** The error for an answer that the request did not hope for. It gives only the cause. */
export function refusalOf(answer: HttpAnswer, asked: Asked): ObjectStoreError {
  const xml = answer.body.toString()
  const code = textOf(xml, 'Code') ?? ''
  const region = String(answer.headers['x-amz-bucket-region'] ?? textOf(xml, 'Region') ?? '')
  const [kind, advice] = meaningOf(answer.status, code, region, asked)
  const message = textOf(xml, 'Message')
  const words = `${answer.status} ${code}${message ? `: ${message}` : ''}`
  const oddity = [400, 401, 403].includes(answer.status) ? oddityOf(asked.credentials) : null
  const hint = oddity === null ? '' : `. Note that ${oddity}`
  return new ObjectStoreError(kind, `${advice} (${quotable(words, asked.credentials)})${hint}`)
}

function meaningOf(
  status: number,
  code: string,
  region: string,
  { address, permission, credentials }: Asked,
): [StoreErrorCode, string] {
  if (status === 408 || status === 429 || (status >= 500 && status !== 501)) {
    return ['UNAVAILABLE', 'the store is busy or broken']
  }
  if (region !== '' && region !== address.region && [301, 307, 400].includes(status)) {
    const setting = `backup.s3.region=${quotable(region, credentials)}`
    return ['INVALID', `the bucket is not in the region ${address.region}; set ${setting}`]
  }
  switch (code) {
    case 'NoSuchBucket':
      return ['NO_STORE', `there is no bucket ${address.bucket}; create it`]
    case 'InvalidAccessKeyId':
      return ['DENIED', 'the store does not know the key; check backup.s3.access.key.id']
    case 'SignatureDoesNotMatch':
      return ['DENIED', 'the secret does not fit the key; check backup.s3.secret.access.key']
    case 'ExpiredToken':
    case 'InvalidToken':
    case 'TokenRefreshRequired':
      return ['DENIED', 'the session token is wrong or has expired; give a new one']
    case 'RequestTimeTooSkewed':
      return ['DENIED', "this machine's clock is far from the store's; set it right"]
    case 'AuthorizationHeaderMalformed':
    case 'InvalidRegionName':
      return [
        'INVALID',
        `the store may not know the region ${address.region}; set backup.s3.region`,
      ]
    case 'RequestTimeout':
    case 'IncompleteBody':
    case 'BadDigest':
    case 'XAmzContentSHA256Mismatch':
    case 'OperationAborted':
      return ['UNAVAILABLE', 'the request did not arrive whole, or met another']
  }
  if (status === 401 || status === 403) {
    const advice = `access is denied; the key must be valid and have the permission ${permission}`
    const policy = ", and the bucket's policy may demand backup.s3.server.side.encryption"
    return ['DENIED', permission === 's3:PutObject' ? advice + policy : advice]
  }
  if (status >= 300 && status < 400) {
    return ['INVALID', 'a redirect is not followed; check backup.s3.{endpoint,region}']
  }
  return code === ''
    ? ['OTHER', notS3("is not S3's").message]
    : ['OTHER', 'the store refuses the request']
}

/** What stands between each pair of tags with this name. Takes linear time on any input. */
function elementsOf(xml: string, name: string): string[] {
  const opening = new RegExp(`<${name}(?:\\s[^<>]*)?(?<!/)>`, 'g')
  const found: string[] = []
  while (opening.test(xml)) {
    const end = xml.indexOf(`</${name}>`, opening.lastIndex)
    if (end < 0) break
    found.push(xml.slice(opening.lastIndex, end))
    opening.lastIndex = end
  }
  return found
}

const ENTITIES = new Map(Object.entries({ amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" }))

function textOf(xml: string, name: string): string | undefined {
  return elementsOf(xml, name)[0]?.replaceAll(/&(#?\w{1,8});/g, (whole, entity: string) => {
    const point = entity.startsWith('#') ? Number(`0${entity.slice(1)}`) : NaN
    return point <= 0x10_ffff ? String.fromCodePoint(point) : (ENTITIES.get(entity) ?? whole)
  })
}
