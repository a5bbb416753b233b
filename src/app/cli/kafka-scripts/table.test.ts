import { expect, test } from 'vitest'
import { Arguments } from './arguments.ts'
import { readConfigList } from './configs.ts'
import { topicFilter } from './form.ts'
import { readingOf } from './records.ts'
import { scriptNames, translate } from './table.ts'
import type { Translation } from './table.ts'

const B = '--bootstrap-server k:9092'

function translated(line: string): Translation {
  const [name = '', ...words] = line.split(' ')
  return translate(name, words)
}

test.for([
  [`kafka-console-producer.sh ${B} --topic t`, 'produce -- t'],
  [
    `kafka-console-producer ${B} --topic=-t --property parse.key=true --property key.separator=\\`,
    'produce --key-delimiter=\\\\ -- -t',
  ],
  [`kafka-console-producer ${B} --topic t --property key.separator=:`, 'produce -- t'],
  [`kafka-console-producer ${B} --topic t --producer-property acks=1`, 'produce --acks=1 -- t'],
  [`kafka-consumer-groups ${B} --delete --group a --group b`, 'group delete -- a b'],
  [
    `kafka-consumer-groups ${B} --reset-offsets --group g --topic t:0,1 --shift-by -5 --execute`,
    'group reset-offsets --topic=t:0,1 --shift=-5 --execute -- g',
  ],
  [
    `kafka-consumer-groups ${B} --reset-offsets --group g --all-topics --to-earliest --dry-run`,
    'group reset-offsets --to=start -- g',
  ],
  [
    `kafka-consumer-groups ${B} --reset-offsets --group g --from-file f --execute`,
    'group import-offsets --group=g -- f',
  ],
  [
    `kafka-acls ${B} --add --allow-principal User:a --producer --topic t --resource-pattern-type PREFIXED`,
    'acl create --allow=User:a --topic=t --producer --prefixed',
  ],
  ['/opt/kafka/bin/kafka-storage.sh random-uuid', 'cluster id'],
  ['kafka-storage format -t id -c file -g', 'format -t id -c file -g'],
  ['kafka-server-start file --override a=b', 'start --config=file --set=a=b'],
])('%s is highwater %s', ([line = '', command = '']) => {
  expect(translated(line).step).toEqual(command.split(' '))
})

test.for<[string, Translation['cluster']]>([
  [
    'kafka-topics --list --command-config=c --bootstrap-server=k:1',
    { bootstrap: 'k:1', commandConfig: 'c', waits: true },
  ],
  ['kafka-cluster cluster-id -b k:1 -c c', { bootstrap: 'k:1', commandConfig: 'c', waits: true }],
  ['cub kafka-ready 1 -b k:1 30', { bootstrap: 'k:1', commandConfig: undefined, waits: false }],
  ['kafka-storage random-uuid', null],
])('%s connects with %j', ([line, cluster]) => {
  expect(translated(line).cluster).toEqual(cluster)
})

test.for([
  ['kafka-topics --zookeeper z:2181 --list', "--zookeeper is not supported. Use 'highwater topic'"],
  ['kafka-topics --list', '--bootstrap-server is missing'],
  [`kafka-topics ${B}`, 'only with --list, --create'],
  [`kafka-topics ${B} --list --delete`, '--delete is not supported'],
  [`kafka-topics ${B} --create --topic --partitions 1`, '--topic needs a value'],
  [`kafka-topics ${B} --create --topic a --topic b`, '--topic is given twice'],
  [`kafka-topics ${B} --create --topic a --partitions x`, 'must be a whole number'],
  [`kafka-topics ${B} --delete`, '--topic is missing'],
  [`kafka-topics ${B} --delete --topic *`, 'no regular expression'],
  [`kafka-console-consumer ${B} --topic t --property print.headers=true`, 'print.headers is not'],
  [`kafka-configs ${B} --alter --user u --add-config producer_byte_rate=1`, "'highwater quota'"],
  [`kafka-consumer-groups ${B} --reset-offsets --group g --to-latest`, '--all-topics is missing'],
  [`kafka-consumer-groups ${B} --reset-offsets --group g --all-topics --to-offset -1`, 'negative'],
  ['cub zk-ready z:2181 30', 'only with kafka-ready'],
  ['kafka-dump-log --files f', "does not have this script. Use 'highwater dump'"],
  ['constructor', 'does not have this script'],
])('%s is refused: %s', ([line = '', message]) => {
  expect(() => translated(line)).toThrow(message)
})

test('every script refuses an unknown option without quoting its value, and names a command', () => {
  for (const name of scriptNames)
    expect(() => translate(name, ['--password=secret'])).toThrow(/^(?!.*secret).*'highwater /)
})

test('--topic matches whole names', () => {
  const names = ['a', 'ab', 'b', 'cd']
  expect(names.filter(topicFilter('a'))).toEqual(['a'])
  expect(names.filter(topicFilter('"b, c.*"'))).toEqual(['b', 'cd'])
})

test('brackets in --add-config keep a list together', () => {
  expect(readConfigList('a=1,b=[x,y=z], c=')).toEqual([
    ['a', '1'],
    ['b', 'x,y=z'],
    ['c', ''],
  ])
})

test("the console consumer has Kafka's defaults and order of fields", () => {
  const read = (line: string): unknown => readingOf(new Arguments(line.split(' ')))
  expect(read('--topic t --max-messages -1')).toMatchObject({
    from: { kind: 'end' },
    isolation: 'read_uncommitted',
    format: '%s\\n',
    countMax: Infinity,
  })
  const properties = ['print.key=true', 'print.offset=TRUE', 'key.separator=%']
  expect(read(`--topic t --property ${properties.join(' --property ')}`)).toMatchObject({
    format: 'Offset:%o%%%k%%%s\\n',
  })
})
