/**
 * An {@link ObjectStore} in an S3 bucket. It uses only what every S3-compatible store has: PutObject
 * with a plain, signed body, GetObject, DeleteObject and ListObjectsV2.
 */
import { createHash } from 'node:crypto'
import { AwsV4Signer } from 'aws4fetch'
import { nextTurn } from '../../clock.ts'
import { ObjectStoreError } from '../../object-store.ts'
import type { ByteRange, ListCursor, ObjectPage, ObjectStore } from '../../object-store.ts'
import { isKeyPart, StoreCalls } from '../../store-calls.ts'
import { nodeClock } from '../clock.ts'
import type { HttpAnswer, HttpRequest } from '../network/http-client.ts'
import type { S3Address } from './s3-address.ts'
import { isNoSuchKey, notS3, readListing, readRange, refusalOf } from './s3-answers.ts'
import type { Listing } from './s3-answers.ts'
import { S3Connections } from './s3-connections.ts'
import type { CredentialSource } from './s3-credentials.ts'

const OBJECT_BYTES_MAX = 2 ** 31
const TEXT_BYTES_MAX = 16 * 1024 * 1024
/** Takes about a millisecond. */
const HASHED_BYTES_PER_TURN = 256 * 1024
const EMPTY_SHA256 = createHash('sha256').digest('hex')

interface S3Request extends Partial<Pick<HttpRequest, 'headers' | 'body' | 'answerBytesMax'>> {
  readonly method: HttpRequest['method']
  /** What follows the bucket's address. */
  readonly target: string
  readonly permission: string
  /** An answer that is no error, though its status is not 2xx. */
  readonly allows?: (answer: HttpAnswer) => boolean
}

export class S3Store implements ObjectStore {
  readonly url: string
  readonly #address: S3Address
  readonly #credentials: CredentialSource
  readonly #calls: StoreCalls
  readonly #connections: S3Connections
  /** The signer derives one from each secret and day. */
  readonly #signingKeys = new Map<string, ArrayBuffer>()

  /** @param silenceMs how long a request may stand still */
  constructor(address: S3Address, credentials: CredentialSource, silenceMs?: number) {
    this.url = address.url
    this.#address = address
    this.#credentials = credentials
    this.#calls = new StoreCalls(address.url)
    this.#connections = new S3Connections(new URL(address.bucketUrl), silenceMs)
  }

  put(key: string, body: readonly Uint8Array[]): Promise<void> {
    return this.#calls.run('write', key, async () => {
      const headers = { ...(await describeBody(body)), ...this.#address.encryptionHeaders }
      const target = this.#pathOf(key)
      const answer = await this.#ask({
        method: 'PUT',
        target,
        permission: 'PutObject',
        headers,
        body,
      })
      // A login page also answers 200.
      if (answer.headers.etag === undefined) throw notS3('confirms no object')
    })
  }

  get(key: string, range?: ByteRange): Promise<Buffer | null> {
    return this.#calls.run('read', key, async () => {
      const { position = 0, sizeBytes = Infinity } = range ?? {}
      const answer = await this.#ask({
        method: 'GET',
        target: this.#pathOf(key),
        // Without the second, Amazon answers 403 for a missing object.
        permission: 'GetObject and s3:ListBucket',
        headers: range ? { range: `bytes=${position}-${position + sizeBytes - 1}` } : {},
        answerBytesMax: OBJECT_BYTES_MAX,
        allows: (it) => isNoSuchKey(it) || (it.status === 416 && range !== undefined),
      })
      if (answer.status === 404) return null
      return answer.status === 416 ? Buffer.alloc(0) : readRange(answer, { position, sizeBytes })
    })
  }

  list(folder: string, cursor?: ListCursor): Promise<ObjectPage> {
    return this.#calls.run('list', folder, async () => {
      const { prefix } = this.#address
      const listing = await this.#list(folder, cursor)
      const objects = listing.objects
        .map(({ key, sizeBytes }) => ({ key: key.slice(prefix.length), sizeBytes }))
        .filter(({ key }) => isKeyPart(key.slice(folder.length)))
      const after = cursor !== undefined && 'after' in cursor ? cursor.after : ''
      if (objects.some(({ key }, index) => key <= (objects[index - 1]?.key ?? after))) {
        throw new ObjectStoreError(
          'INVALID',
          'the store does not list in order; use another kind of bucket',
        )
      }
      return { objects, next: listing.next }
    })
  }

  folders(): Promise<string[]> {
    return this.#calls.run('list', '', async () => {
      const names = new Set<string>()
      let cursor: ListCursor | undefined
      do {
        const { folders, next } = await this.#list('', cursor)
        for (const folder of folders) names.add(folder.slice(this.#address.prefix.length, -1))
        cursor = next ?? undefined
      } while (cursor !== undefined)
      return [...names].filter(isKeyPart).sort()
    })
  }

  delete(key: string): Promise<void> {
    return this.#calls.run('delete', key, async () => {
      const { status, body } = await this.#ask({
        method: 'DELETE',
        target: this.#pathOf(key),
        permission: 'DeleteObject',
        allows: isNoSuchKey,
      })
      if (status !== 404 && /<html/i.test(body.toString())) throw notS3('is a web page')
    })
  }

  close(): void {
    this.#calls.close()
    this.#connections.close()
  }

  #pathOf(key: string): string {
    return `/${(this.#address.prefix + key).split('/').map(encode).join('/')}`
  }

  async #list(folder: string, cursor: ListCursor | undefined): Promise<Listing> {
    const { prefix } = this.#address
    let target = `?list-type=2&delimiter=%2F&prefix=${encode(prefix + folder)}`
    if (cursor !== undefined && 'token' in cursor) {
      target += `&continuation-token=${encode(cursor.token)}`
    } else if (cursor !== undefined) target += `&start-after=${encode(prefix + cursor.after)}`
    const { body } = await this.#ask({ method: 'GET', target, permission: 'ListBucket' })
    return readListing(body, prefix + folder, cursor)
  }

  async #ask(request: S3Request): Promise<HttpAnswer> {
    const { method, target, permission, body = [], answerBytesMax = TEXT_BYTES_MAX } = request
    const address = this.#address
    const credentials = await this.#credentials()
    if (this.#signingKeys.size > 2) this.#signingKeys.clear()
    const { url, headers } = await new AwsV4Signer({
      method,
      url: address.bucketUrl + target,
      headers: {
        'x-amz-content-sha256': EMPTY_SHA256,
        'user-agent': 'highwater',
        ...request.headers,
      },
      accessKeyId: credentials.accessKeyId,
      secretAccessKey: credentials.secretAccessKey,
      sessionToken: credentials.sessionToken ?? '',
      service: 's3',
      region: address.region,
      cache: this.#signingKeys,
    }).sign()
    const answer = await this.#connections.send({
      method,
      url,
      headers: Object.fromEntries(headers),
      body,
      answerBytesMax,
    })
    if ([200, 204, 206].includes(answer.status) || request.allows?.(answer)) return answer
    throw refusalOf(answer, { address, credentials, permission: `s3:${permission}` })
  }
}

/** Some stores check only the SHA-256, and others only the MD5. Some need the length. */
async function describeBody(parts: readonly Uint8Array[]): Promise<Record<string, string>> {
  const [sha256, md5] = [createHash('sha256'), createHash('md5')]
  let sizeBytes = 0
  let turnEnd = HASHED_BYTES_PER_TURN
  for (const part of parts) {
    for (let position = 0; position < part.length; position += HASHED_BYTES_PER_TURN) {
      const slice = part.subarray(position, position + HASHED_BYTES_PER_TURN)
      sha256.update(slice)
      md5.update(slice)
      sizeBytes += slice.length
      if (sizeBytes < turnEnd) continue
      turnEnd = sizeBytes + HASHED_BYTES_PER_TURN
      await nextTurn(nodeClock)
    }
  }
  return {
    'content-length': String(sizeBytes),
    'content-type': 'application/octet-stream',
    'content-md5': md5.digest('base64'),
    'x-amz-content-sha256': sha256.digest('hex'),
  }
}

/** As Signature Version 4 does, so that what is sent equals what is signed. */
function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  )
}
