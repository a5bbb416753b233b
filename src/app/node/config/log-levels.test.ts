import { expect, test } from 'vitest'
import { LOGGERS } from '#foundation/io'
import { JAVA_LOGGERS, readLog4jVariables, readLogLevels } from './log-levels.ts'

test.each([
  ['', {}],
  ['warn', { root: 'WARN' }],
  [' Warn , quorum = debug,', { root: 'WARN', quorum: 'DEBUG' }],
  ['group=error,group=info', { group: 'INFO' }],
  ['root=OFF,log=ALL', { root: 'FATAL', log: 'TRACE' }],
  ['authorizer=warn,kafka.authorizer.logger=DEBUG', { authorizer: 'WARN' }],
  [
    'kafka.coordinator.group=DEBUG,kafka.coordinator=ERROR',
    { group: 'DEBUG', coordinator: 'ERROR', transaction: 'ERROR' },
  ],
])('reads %j', (text, wanted) => {
  const { levels, problems } = readLogLevels(text)
  expect([Object.fromEntries(levels), problems]).toEqual([wanted, []])
})

test("Apache Kafka's loggers stand for loggers that exist", () => {
  expect(LOGGERS).toEqual(expect.arrayContaining([...JAVA_LOGGERS.values()].flat()))
})

test("a compose file's variables count as far as they can, and the rest is named", () => {
  const { levels, problems } = readLog4jVariables({
    KAFKA_LOG4J_ROOT_LOGLEVEL: 'WARN, stdout',
    KAFKA_LOG4J_LOGGERS:
      'kafka.controller=INFO,kafka.producer.async.DefaultEventHandler=INFO,state.change.logger=loud',
  })
  expect(Object.fromEntries(levels)).toEqual({ root: 'WARN', controller: 'INFO' })
  expect(problems).toEqual([
    expect.stringMatching(/KAFKA_LOG4J_LOGGERS: 'loud' is none.*no logger 'kafka\.producer\./),
  ])
})
