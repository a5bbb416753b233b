/** Which Kafka listeners close the HTTP port of a node without an authorizer to the network. */
import { expect, test } from 'vitest'
import { sourceOf, TestWorld } from '../harness/test-world.ts'

const SETTINGS = {
  'http.listener': '0.0.0.0:9644',
  'listener.security.protocol.map': 'OPEN:PLAINTEXT,LOGIN:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'listener.name.login.plain.sasl.jaas.config':
    'PlainLoginModule required username="a" password="b" user_a="b";',
}
const BOTH = 'LOGIN://m1:9092,OPEN://m1:9094'

test.each([
  ['OPEN://m1:9092', 'OPEN', 'false', 200],
  ['LOGIN://m1:9092', 'LOGIN', 'false', 403],
  ['LOGIN://m1:9092', 'LOGIN', 'true', 200],
  [BOTH, 'OPEN', 'false', 403],
  [BOTH, 'LOGIN', 'false', 200],
  ['LOGIN://m1:9092,OPEN://127.0.0.1:9094', 'LOGIN', 'false', 403],
])(
  'with the listeners %s, brokers on %s and http.allow.anonymous=%s, a stranger gets %d',
  (listeners, interBroker, allows, status) => {
    const world = new TestWorld()
    return world.run(async () => {
      const node = world.node(1)
      const own = { 'inter.broker.listener.name': interBroker, 'http.allow.anonymous': allows }
      await node.launch(sourceOf({ ...SETTINGS, listeners, ...own }))
      const paths = ['/metrics', '/api/events', '/health/ready']
      const answers = await Promise.all(paths.map((path) => node.get(path)))
      expect(answers.map((it) => it?.status)).toEqual([status, status, 200])
    })
  },
)
