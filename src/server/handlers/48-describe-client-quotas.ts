/** DescribeClientQuotas (48): the quotas whose entities match a filter (KIP-546). */
import { errorFields } from '../../controller/index.ts'
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
  errorCodes,
} from '../../protocol/index.ts'
import { filterProblem, inResponseOrder, matchesFilter } from '../../security/quotas/index.ts'
import { defineHandler } from '../handler.ts'

export const describeClientQuotas = defineHandler(
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
  {
    answersAtLength: true,
    handle(broker, filter) {
      const problem = filterProblem(filter)
      if (problem !== null) return { ...errorFields(problem), entries: null }
      const entries = [...broker.image().clientQuotas]
        .filter(({ entity }) => matchesFilter(filter, entity))
        .map(({ entity, values }) => ({
          entity: inResponseOrder(entity),
          values: Array.from(values, ([key, value]) => ({ key, value })),
        }))
      return { errorCode: errorCodes.NONE, errorMessage: null, entries }
    },
  },
)
