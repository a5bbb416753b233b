/**
 * The queries that the worker thread sends to the gate, on the broker's thread, during a request.
 * The gate answers with the permissions of the request's user.
 */
import type { PlainResponse } from '#foundation/io'

export type GateQuestion =
  /** A GET to the node's own schema registry. */
  | { readonly kind: 'registry'; readonly target: string }
  /** Those of the subjects that the user may see. */
  | { readonly kind: 'visible'; readonly subjects: readonly string[] }

interface Answers {
  registry: PlainResponse
  visible: string[]
}

export type AskGate = <Q extends GateQuestion>(question: Q) => Promise<Answers[Q['kind']]>
