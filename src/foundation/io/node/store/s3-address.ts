/**
 * Derives the endpoint, bucket, key prefix and encryption headers of S3 requests from an `s3://`
 * URL, the settings and the environment.
 */
import { isIP } from 'node:net'
import { withoutSecrets } from '#foundation/base'
import { ObjectStoreError } from '../../object-store.ts'
import type { S3Settings } from '../../object-store.ts'

export type Environment = Readonly<Record<string, string | undefined>>

export interface S3Address {
  /** `s3://bucket/prefix`, for messages. */
  readonly url: string
  readonly bucket: string
  /** Empty, or ends in `/`. */
  readonly prefix: string
  readonly region: string
  /** The bucket's HTTP address, without a last `/`. */
  readonly bucketUrl: string
  /** What each write must say about server-side encryption. */
  readonly encryptionHeaders: Readonly<Record<string, string>>
}

/** Throws ObjectStoreError INVALID. The prefix is taken as it is written, as Amazon's tools do. */
export function s3AddressOf(url: string, settings: S3Settings, env: Environment): S3Address {
  if (/[@?#]/.test(url))
    throw invalid("'@', '?' and '#' are not allowed; keys belong in backup.s3.*")
  const [bucket = '', ...parts] = url.slice('s3://'.length).replace(/\/+$/, '').split('/')
  if (!/^[a-z\d][\w.-]*$/i.test(bucket)) {
    throw invalid("allowed is s3://bucket/prefix; a server's address belongs in backup.s3.endpoint")
  }
  if (parts.some((part) => /^\.{0,2}$|[\p{Cc}\p{Cs}\\]/u.test(part))) {
    throw invalid(
      "a part of the prefix is empty, '.' or '..', or holds '\\' or a control character",
    )
  }
  const region = settings.region || env['AWS_REGION'] || env['AWS_DEFAULT_REGION'] || 'us-east-1'
  if (!/^[\w-]+$/.test(region)) throw invalid('allowed as a region is a name such as eu-west-1')
  const given = settings.endpoint || env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL']
  const domain = region.startsWith('cn-') ? 'amazonaws.com.cn' : 'amazonaws.com'
  const { protocol, host, hostname, pathname } = endpointOf(
    given || `https://s3.${region}.${domain}`,
  )
  const path = pathname.replace(/\/+$/, '')
  // Amazon's certificates do not cover a name with a dot.
  const addressing = settings.addressing ?? (!given && /^[a-z\d-]+$/.test(bucket) ? 'host' : 'path')
  if (addressing === 'host' && (isIP(hostname) !== 0 || hostname.startsWith('['))) {
    throw invalid('backup.s3.addressing=host needs an endpoint with a name, not an IP address')
  }
  return {
    url: ['s3:/', bucket, ...parts].join('/'),
    bucket,
    prefix: parts.map((part) => `${part}/`).join(''),
    region,
    bucketUrl:
      addressing === 'host'
        ? `${protocol}//${bucket}.${host}${path}`
        : `${protocol}//${host}${path}/${bucket}`,
    encryptionHeaders: encryptionHeadersOf(settings),
  }
}

/** The headers of PutObject in Amazon's API reference. A read needs none. */
function encryptionHeadersOf(settings: S3Settings): Record<string, string> {
  const { serverSideEncryption: kind, kmsKeyId } = settings
  if (kind && !['AES256', 'aws:kms', 'aws:kms:dsse'].includes(kind)) {
    throw invalid('allowed as server-side encryption are AES256, aws:kms and aws:kms:dsse')
  }
  if (kmsKeyId && (!kind || kind === 'AES256')) {
    throw invalid('backup.s3.kms.key.id needs backup.s3.server.side.encryption=aws:kms')
  }
  if (kmsKeyId && !/^[!-~]+$/.test(kmsKeyId)) {
    throw invalid("allowed as backup.s3.kms.key.id is a key's id, alias or ARN")
  }
  return {
    ...(kind && { 'x-amz-server-side-encryption': kind }),
    ...(kmsKeyId && { 'x-amz-server-side-encryption-aws-kms-key-id': kmsKeyId }),
  }
}

function endpointOf(text: string): URL {
  if (/^https?:\/\/[^@?#]+$/i.test(text) && URL.canParse(text)) return new URL(text)
  throw invalid(
    `found the endpoint '${withoutSecrets(text)}'; allowed is an address such as ` +
      'https://s3.example.com, without a password or a query',
  )
}

function invalid(cause: string): ObjectStoreError {
  return new ObjectStoreError('INVALID', cause)
}
