/**
 * A place for backups: an S3 bucket, or a folder. It stores whole objects under keys such as
 * `a/b/c`, which hold only ASCII letters, digits, `.`, `_`, `-` and `/`.
 *
 * Callers never write different contents under the same key, so no call needs to be conditional,
 * and every call may be retried. A call makes one attempt, and ends in bounded time, unless a
 * folder's file system hangs. If it rejects, it may still have had its effect, or have it later.
 * Every failure is a {@link ObjectStoreError}.
 */
export interface ObjectStore {
  /** For messages. It holds no secret. */
  readonly url: string
  /**
   * Stores `parts`, one after another. Readers see all of the object or none, and it survives a
   * power cut once this resolves. A folder store makes the object's own folder but none above it, so
   * that a write fails while the file system is not mounted.
   */
  put(key: string, parts: readonly Uint8Array[]): Promise<void>
  /** Null if there is no such object. A range that passes the object's end gives fewer bytes. */
  get(key: string, range?: ByteRange): Promise<Buffer | null>
  /**
   * Some of the objects in a folder, without those of deeper folders, in the order of their keys.
   *
   * @param folder ends in `/`
   * @param cursor where to go on: behind a key, or at what the last page gave as `next`
   */
  list(folder: string, cursor?: ListCursor): Promise<ObjectPage>
  /** The names of all folders at the top, without `/`. */
  folders(): Promise<string[]>
  /** Missing is not an error. */
  delete(key: string): Promise<void>
  /** Makes running and later calls reject with CLOSED. */
  close(): void
}

export interface ByteRange {
  readonly position: number
  /** At least 1. */
  readonly sizeBytes: number
}

export type ListCursor = { readonly after: string } | { readonly token: string }

export interface ObjectPage {
  /** May be empty although more follow. */
  readonly objects: ReadonlyArray<{ readonly key: string; readonly sizeBytes: number }>
  /** Null on the last page. */
  readonly next: ListCursor | null
}

/** Says which store to open. Plain data, so that it can pass to another thread. */
export interface StoreSettings {
  /** `s3://bucket/prefix` or `file:///path`. The bucket or the folder must exist. */
  readonly url: string
  readonly s3?: S3Settings
}

/** What is absent comes from the usual `AWS_*` environment variables. */
export interface S3Settings {
  /** The address of a store other than Amazon's, such as `https://s3.example.com`. */
  readonly endpoint?: string
  readonly region?: string
  readonly accessKeyId?: string
  readonly secretAccessKey?: string
  readonly sessionToken?: string
  /** Whether the bucket is in the path or in the host name. Default: `path` if there is an `endpoint`. */
  readonly addressing?: 'path' | 'host'
  /** `aws` takes the credentials from the AWS SDK, which may ask the cloud's metadata service. Default: `keys`. */
  readonly credentials?: 'keys' | 'aws'
  /** A file like `~/.aws/credentials`, in place of the keys. It is read for each request, so they may change. */
  readonly credentialsFile?: string
  /** Asks the store to encrypt each object, as a bucket's policy may demand. */
  readonly serverSideEncryption?: 'AES256' | 'aws:kms' | 'aws:kms:dsse'
  /** The id or ARN of the key for `aws:kms` and `aws:kms:dsse`. Default: the account's own for S3. */
  readonly kmsKeyId?: string
}

/**
 * Checks the settings, and sends no request. Rejects with {@link ObjectStoreError} INVALID.
 *
 * The store is probed before it takes its first content, and `put` rejects if it is unfit.
 * `onWarning` is told of a flaw that harms no backup.
 */
export type OpenObjectStore = (
  settings: StoreSettings,
  onWarning?: (message: string) => void,
) => Promise<ObjectStore>

/**
 * - `UNAVAILABLE`: a timeout, a broken connection, 429 or 5xx. Another attempt may succeed.
 * - `DENIED`: the credentials are wrong, or lack a permission.
 * - `NO_STORE`: the bucket or the folder does not exist.
 * - `INVALID`: the settings are wrong.
 * - `CLOSED`: the store was closed.
 * - `OTHER`: any other failure, which the message names.
 */
export type StoreErrorCode = 'UNAVAILABLE' | 'DENIED' | 'NO_STORE' | 'INVALID' | 'CLOSED' | 'OTHER'

/** Its message names the action, the object and the cause, and never a secret. */
export class ObjectStoreError extends Error {
  override readonly name = 'ObjectStoreError'
  readonly code: StoreErrorCode

  constructor(code: StoreErrorCode, message: string) {
    super(message)
    this.code = code
  }
}
