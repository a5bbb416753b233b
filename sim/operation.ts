/** The type of a client operation, shared by the storage and cluster profiles. */
import type { Prng } from '#foundation/base'
import type { Message } from '#kafka/codec'
import type { Reply, SimClient } from './client.ts'

/**
 * What an operation uses to pick its input. `shadow` is the model that the nodes are checked
 * against.
 */
export interface Sampling<Shadow> {
  readonly shadow: Shadow
  readonly prng: Prng
  readonly client: SimClient
}

/**
 * One kind of request. `sample` picks an input and notes the attempt in the shadow. `build` makes
 * the request. `predict` checks the response, or its absence, and updates the shadow.
 */
export interface Operation<Shadow, Input, Request, Answer> {
  readonly name: string
  /** How often it is picked, relative to the other operations. */
  readonly weight: number
  readonly request: Message<unknown, Request>
  readonly response: Message<Answer, unknown>
  /** Returns null if the operation is not possible now. */
  sample(sampling: Sampling<Shadow>): Input | null
  /** The node that gets the request. Default: {@link ONLY_NODE}. */
  nodeId?(input: Input, sampling: Sampling<Shadow>): number
  /** True for Produce with acks=0. */
  isUnanswered?(input: Input): boolean
  build(input: Input): Request
  predict(shadow: Shadow, input: Input, reply: Reply<Answer>): void
}

/** An operation with its types erased, so that different ones fit into one list. */
export interface AnyOperation<Shadow> {
  readonly name: string
  readonly weight: number
  /**
   * Picks an input and returns the function that runs the operation, or null if it is not possible
   * now.
   */
  prepare(sampling: Sampling<Shadow>): (() => Promise<void>) | null
}

/** The node's id in profiles with a single node. */
export const ONLY_NODE = 1

/** Returns `defineOperation` for one type of shadow. TypeScript then infers the other types. */
export function definerFor<Shadow>() {
  return function defineOperation<Input, Request, Answer>(
    operation: Operation<Shadow, Input, Request, Answer>,
  ): AnyOperation<Shadow> {
    const { name, weight, request, response } = operation
    return {
      name,
      weight,
      prepare(sampling) {
        const input = operation.sample(sampling)
        if (input === null) return null
        return async () => {
          const { client, shadow } = sampling
          const nodeId = operation.nodeId?.(input, sampling) ?? ONLY_NODE
          const draft = operation.build(input)
          const reply =
            operation.isUnanswered?.(input) === true
              ? await client.sendUnanswered(nodeId, request, draft)
              : await client.send(nodeId, request, response, draft)
          operation.predict(shadow, input, reply)
        }
      },
    }
  }
}
