/** Handlers for DescribeTransactions and ListTransactions. */
import { compileRe2, indexesByTopic } from '#foundation/base'
import type { Re2Pattern } from '#foundation/base'
import { Yielder } from '#foundation/io'
import { STATES } from '#kafka/coordinator-records/transactions'
import { DescribeTransactionsApi, errorCodes, ListTransactionsApi } from '#kafka/protocol'
import { transactionRequests } from '#broker/coordinators/transactions'
import { serveAuthorizedItems } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { estimateAllTransactions } from '../response-sizes.ts'

/**
 * The valid state filters: the stored states, and two that Apache Kafka defines but never stores.
 */
const VALID_STATE_FILTERS: ReadonlySet<string> = new Set([...STATES, 'Dead', 'PrepareEpochFence'])
/**
 * Limits the steps of the regex engine for one transactional id, because the request can yield to
 * the event loop only between two ids. The pattern `.*` takes five steps per character.
 */
const MATCH_STEPS_MAX = 300_000
/** The estimated array elements per transaction in the response, assuming a few topics each. */
const TRANSACTION_ELEMENTS = 4

export const transactionAdminHandlers: readonly Handler[] = [
  // The state and the partitions of transactions (KIP-664).
  defineHandler(DescribeTransactionsApi, {
    coalescesIdenticalRequests: true,
    estimateResponseElements: (_broker, { transactionalIds }) =>
      transactionalIds.length * TRANSACTION_ELEMENTS,
    async authorize(request, authContext) {
      const { access } = authContext
      const response = await serveAuthorizedItems(
        request,
        authContext,
        ['transactionalIds', 'transactionStates'],
        (id) => access.check('DESCRIBE', 'TRANSACTIONAL_ID', id),
      )
      const transactionStates = response.transactionStates.map((state) => ({
        ...state,
        topics: state.topics.filter(({ topic }) =>
          access.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', topic),
        ),
      }))
      return { transactionStates }
    },
    async handle(broker, request, { scheduler }) {
      const ids = [...new Set(request.transactionalIds)]
      const states = await new Yielder(scheduler).all(ids, async (transactionalId) => {
        const txn = await broker.transactions.submit(
          transactionRequests.describeTransaction,
          transactionalId,
        )
        if (typeof txn === 'number') {
          return DescribeTransactionsApi.refuse({ transactionalIds: [transactionalId] }, txn)
            .transactionStates
        }
        return {
          errorCode: 0,
          transactionalId,
          transactionState: txn.state,
          transactionTimeoutMs: txn.timeoutMs,
          transactionStartTimeMs: txn.startMs,
          producerId: txn.producerId,
          producerEpoch: txn.producerEpoch,
          topics: indexesByTopic(txn.partitions),
        }
      })
      return { transactionStates: states.flat() }
    },
  }),

  // The transactional ids that this node coordinates (KIP-664, 994, 1152).
  defineHandler(ListTransactionsApi, {
    coalescesIdenticalRequests: true,
    estimateResponseElements: estimateAllTransactions,
    async authorize(request, { access, runHandler }) {
      const response = await runHandler(request)
      const transactionStates = response.transactionStates.filter(({ transactionalId }) =>
        access.isAuthorizedUnaudited('DESCRIBE', 'TRANSACTIONAL_ID', transactionalId),
      )
      return { ...response, transactionStates }
    },
    async handle(broker, request, { scheduler }) {
      const { transactionalIdPattern } = request
      const pattern = transactionalIdPattern ? compileRe2(transactionalIdPattern) : null
      if (pattern instanceof SyntaxError)
        return ListTransactionsApi.refuse(request, errorCodes.INVALID_REGULAR_EXPRESSION)
      const transactions = await broker.transactions.submit(transactionRequests.listTransactions)
      if (typeof transactions === 'number') return ListTransactionsApi.refuse(request, transactions)
      const states = new Set(request.stateFilters)
      const producerIds = new Set(request.producerIdFilters)
      const { durationFilter } = request
      const nowMs = broker.io.clock.wallMs()
      const yielder = new Yielder(scheduler)
      const listings = await yielder.map(
        transactions,
        ([transactionalId, { state, producerId, startMs }]) => {
          const matchesFilters =
            (states.size === 0 || states.has(state)) &&
            (producerIds.size === 0 || producerIds.has(producerId)) &&
            (durationFilter < 0 || nowMs - startMs > durationFilter)
          return matchesFilters ? { transactionalId, producerId, transactionState: state } : null
        },
      )
      const matching = listings.filter((listing) => listing !== null)
      const transactionStates = pattern
        ? await filterByIdPattern(matching, pattern, yielder)
        : matching
      if (transactionStates === null)
        return ListTransactionsApi.refuse(request, errorCodes.INVALID_REGULAR_EXPRESSION)
      return {
        errorCode: 0,
        unknownStateFilters: [...states].filter((state) => !VALID_STATE_FILTERS.has(state)),
        transactionStates,
      }
    },
  }),
]

/** Filters by transactional id. Returns null if matching any id exceeds {@link MATCH_STEPS_MAX}. */
async function filterByIdPattern<T extends { readonly transactionalId: string }>(
  listings: readonly T[],
  pattern: Re2Pattern,
  yielder: Yielder,
): Promise<T[] | null> {
  const matching: T[] = []
  for (const listing of listings) {
    if (!yielder.hasTimeLeft()) await yielder.yieldUntilTimeLeft()
    const isMatch = pattern.matches(listing.transactionalId, MATCH_STEPS_MAX)
    if (isMatch === null) return null
    if (isMatch) matching.push(listing)
  }
  return matching
}
