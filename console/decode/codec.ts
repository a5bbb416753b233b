/** What the page and its decoder worker say to each other. */
import type { Schema } from '../state/contract.ts'

/** Converts between bytes and JSON text. 64-bit integers keep every digit both ways. */
export interface Codec {
  /** @param isFramed the bytes are the payload of a registry frame */
  decode(bytes: Uint8Array, isFramed: boolean): string
  /** Gives the payload of a registry frame. */
  encode(json: string): Uint8Array
}

export type Job = { schema: Schema } & ({ bytes: Uint8Array; isFramed: boolean } | { json: string })

export type Reply = { result: string | Uint8Array } | { error: string }
