import { expect, test } from 'vitest'
import { valuesInResponseOrder } from '#kafka/security/quotas'
import { ask, valuesIn } from '../harness/permissions/requests.ts'
import { inScene } from './scene.fixture.ts'

const PRODUCER = 'producer_byte_rate'
const CONSUMER = 'consumer_byte_rate'
const REQUEST = 'request_percentage'
const MUTATION = 'controller_mutation_rate'

// What ClientQuotaDelta and ClientQuotaImage of Apache Kafka 4.3.1 give for values that are set at once.
test.each([
  [[CONSUMER, PRODUCER]],
  [[REQUEST, PRODUCER]],
  [[CONSUMER, MUTATION, PRODUCER]],
  [[CONSUMER, MUTATION, REQUEST]],
  [[MUTATION, REQUEST, PRODUCER]],
  [[PRODUCER, CONSUMER, MUTATION, REQUEST]],
])('values come in the order %j', (keys) => {
  const values = new Map(keys.toReversed().map((key) => [key, 1]))
  expect(valuesInResponseOrder(values).map(({ key }) => key)).toEqual(keys)
})

test(
  "a node answers in the order that @platformatic/kafka's tests expect",
  inScene(async (scene) => {
    await scene.setQuota({ user: 'u', 'client-id': 'c' }, PRODUCER, 1_000)
    for (const key of [PRODUCER, CONSUMER, REQUEST]) await scene.setQuota({ user: 'u' }, key, 1_000)
    const admin = await scene.admin()
    const answer = await ask(admin, 'DescribeClientQuotas', { components: [], strict: false })
    admin.close()
    expect(valuesIn(answer, /^(key|entityName)$/)).toEqual(
      [
        ['u', CONSUMER, REQUEST, PRODUCER],
        ['c', 'u', PRODUCER],
      ].flat(),
    )
  }),
)
