/** What the page and its decoder worker say to each other. */
import type { Schema } from '../../src/client/decoding/index.ts'

export type Job = { schema: Schema } & ({ bytes: Uint8Array; isFramed: boolean } | { json: string })

export type Reply = { result: string | Uint8Array } | { error: string }
