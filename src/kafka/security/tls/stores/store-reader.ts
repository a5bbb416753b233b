/** Turns key stores and trust stores of any format into PEM. The content decides the format. */
import { hash, X509Certificate } from 'node:crypto'
import type { KeyObject } from 'node:crypto'
import { decodeByMark, UNMARKED_UTF16 } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk, TlsOptions } from '#foundation/io'
import { SecurityConfigError } from '../../config-error.ts'
import { readNamedFile } from '../../named-file.ts'
import { JKS_HEADER, readJks } from './jks.ts'
import { readPem } from './pem.ts'
import { readPkcs12 } from './pkcs12.ts'
import { KeyStoreError } from './store.ts'
import type { Store } from './store.ts'

export type StoreFiles = Pick<Disk, 'stat' | 'open'>
type Identity = NonNullable<TlsOptions['identity']>

/** The value is a path if the key ends in `.location`, and otherwise PEM text. */
export interface StoreSource {
  readonly key: string
  readonly value: string
}

const CACHED_MAX = 64

/**
 * Reads the files at every call, but decodes the same content only once, because checking a store's
 * password is slow by design. The methods throw {@link SecurityConfigError}.
 */
export class StoreReader {
  readonly #files: StoreFiles
  readonly #results = new Map<string, unknown>()

  constructor(files: StoreFiles) {
    this.#files = files
  }

  /** @param chain holds the certificates, if `source` has only the key */
  identity(
    source: StoreSource,
    chain: StoreSource | null,
    password: string | undefined,
    keyPassword: string | undefined,
  ): Identity {
    const more = chain === null ? [] : this.trusted(chain, undefined)
    return this.#decode(source, [more, password, keyPassword], (bytes) => {
      if (password === undefined && !isPem(bytes)) {
        throw new KeyStoreError('it is not PEM, and JKS or PKCS12 needs ssl.keystore.password')
      }
      const { keys, certificates } = readStore(bytes, password ?? '')
      const all = [...more, ...certificates].map((one) => new X509Certificate(one))
      return identityOf(firstKey(keys, keyPassword || password || ''), all)
    })
  }

  trusted(source: StoreSource, password: string | undefined): string[] {
    return this.#decode(source, [password], (bytes) => {
      const { trusted } = readStore(bytes, password ?? '')
      if (trusted.length === 0) throw new KeyStoreError('it holds no certificate')
      return trusted.map((one) => new X509Certificate(one).toString())
    })
  }

  /** @param inputs all that `decode` depends on, besides the bytes */
  #decode<T>(source: StoreSource, inputs: unknown[], decode: (bytes: Buffer) => T): T {
    const bytes = this.#bytesOf(source)
    const id = hash('sha256', JSON.stringify([source, inputs, hash('sha256', bytes)]))
    if (!this.#results.has(id)) {
      if (this.#results.size >= CACHED_MAX) this.#results.clear()
      try {
        this.#results.set(id, decode(bytes))
      } catch (error) {
        const malformed = 'it is damaged, or is not PEM, PKCS12 or JKS'
        const reason = error instanceof KeyStoreError ? error.message : malformed
        const name = isFile(source) ? `${source.key} (${source.value})` : source.key
        this.#results.set(id, new SecurityConfigError(`Cannot read ${name}: ${reason}`))
      }
    }
    const result = this.#results.get(id)
    if (result instanceof SecurityConfigError) throw result
    return result as T
  }

  #bytesOf(source: StoreSource): Buffer {
    const { key, value } = source
    if (!isFile(source)) return Buffer.from(value)
    // The disk's error would quote the text, which may be a private key.
    if (isPem(value) || isPem(Buffer.from(value, 'base64')))
      throw new SecurityConfigError(`Cannot set ${key}: found PEM, wanted a path`)
    try {
      return readNamedFile(this.#files, value)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      throw new SecurityConfigError(`${error.message} (see ${key})`)
    }
  }
}

function isFile({ key }: StoreSource): boolean {
  return key.endsWith('.location')
}

function isPem(content: Buffer | string): boolean {
  return content.includes('-----BEGIN ')
}

function readStore(bytes: Buffer, password: string): Store {
  if (bytes.subarray(0, JKS_HEADER.length).equals(JKS_HEADER)) return readJks(bytes, password)
  const text = decodeByMark(bytes)
  if (isPem(text)) return readPem(text)
  if (isPem(text.replaceAll('\0', '')))
    throw new KeyStoreError(`it holds zero bytes, ${UNMARKED_UTF16}`)
  return readPkcs12(bytes, password)
}

function firstKey([open]: Store['keys'], password: string): KeyObject {
  if (open === undefined) throw new KeyStoreError('it holds no private key')
  try {
    return open(password)
  } catch (error) {
    if (error instanceof KeyStoreError) throw error
    throw new KeyStoreError('ssl.key.password is wrong or missing, or the private key is damaged')
  }
}

/** Finds the key's certificate and all its issuers, in whatever order the store has them. */
function identityOf(key: KeyObject, certificates: readonly X509Certificate[]): Identity {
  const own = certificates.find((certificate) => certificate.checkPrivateKey(key))
  if (own === undefined) {
    throw new KeyStoreError(
      certificates.length === 0
        ? 'the key has no certificate; add it, or set ssl.keystore.certificate.chain'
        : 'no certificate belongs to the private key',
    )
  }
  // The loop also visits the entries that it adds.
  const chain = new Map([[own.toString(), own]])
  for (const certificate of chain.values()) {
    const issuers = certificates.filter((other) => certificate.checkIssued(other))
    for (const issuer of issuers) chain.set(issuer.toString(), issuer)
  }
  return { key: key.export({ format: 'pem', type: 'pkcs8' }), chain: [...chain.keys()] }
}
