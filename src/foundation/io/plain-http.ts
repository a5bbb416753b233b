/**
 * HTTP requests and responses as plain data. They cost a fraction of the Fetch standard's classes,
 * and the simulator can make them, but no response can be a stream.
 */

/** Who is at the other end of a request's connection. */
export interface HttpPeer {
  readonly host: string
  readonly isTls: boolean
  /** The DER of its verified client certificate. */
  readonly certificate: Buffer | null
}

export interface PlainRequest {
  readonly method: string
  /** The path and the query, as they were sent. */
  readonly target: string
  readonly peer: HttpPeer
  /** @param name in lower case */
  header(name: string): string | null
  /** Asks `mayTake` for each chunk. Resolves with null if that refuses, or if the peer leaves. */
  readBody(mayTake: (sizeBytes: number) => boolean): Promise<Buffer | null>
}

export interface PlainResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | Buffer
}

/** Never rejects. */
export type PlainHandler = (request: PlainRequest) => Promise<PlainResponse>
