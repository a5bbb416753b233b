import { expect, test } from 'vitest'
import { formatOffsetsCsv, offsetsByGroup, parseOffsetsCsv } from './offsets-csv.ts'

const line = (group: string | null, partition: number, offset: number) => ({
  group,
  topic: 't',
  partition,
  offset,
})

test('reads both forms, with a BOM, CRLF, quotes, blank lines and a repeated line', () => {
  expect(parseOffsetsCsv('\uFEFF"t",0,5\r\n\r\nt, 1 ,"7"\r\nt,0,5')).toEqual([
    line(null, 0, 5),
    line(null, 1, 7),
  ])
  expect(parseOffsetsCsv('"a,""b""",t,0,5\n\n')).toEqual([line('a,"b"', 0, 5)])
})

test('reads what it writes', () => {
  const lines = ['plain', ' a ', 'x,y', '"', 'two\nlines', 'ü'].map((it) =>
    line(it, 3, 2 ** 53 - 1),
  )
  expect(parseOffsetsCsv(formatOffsetsCsv(lines))).toEqual(lines)
  expect(formatOffsetsCsv([line(null, 0, 5)])).toBe('t,0,5\n')
})

test('writes no formula, and takes such names back exactly', () => {
  const names = ['=1+1', '+1', '-a', '@a', '\ta', '\ra', "'=1", "''-", "'a", "'"]
  const lines = names.map((it) => ({ ...line(it, 0, 5), topic: '-t' }))
  const text = formatOffsetsCsv(lines)
  expect(text).toMatch(/^"'=1\+1","'-t",0,5\n/)
  expect(text).not.toMatch(/(^|[\n,])"?[=+\-@\t\r]/)
  expect(parseOffsetsCsv(text)).toEqual(lines)
  // Kafka's tool writes no apostrophe.
  expect(parseOffsetsCsv('"=1+1",-t,0,5')).toEqual(lines.slice(0, 1))
})

test.for([
  'a,b;t;0;1234\r\n#1;t;1;7\r\n',
  'sep=;\n"a,b";"t";"0";"1.234";;\n;;;;;\n#1;t;1,0;7,00;;',
  'a,b\tt\t0\t1,234\r#1\tt\t1\t7',
  '# saved "today"\n"a,b", "t", 0, "1,234"\n# g,t,0,1\n"#1",t,1,7',
  'Offsets;;\n\nLag;Topic;Offset;Partition;Group ID\n3;t;1 234;0;a,b\n;t;7;1;#1',
])('reads what a spreadsheet or an editor has saved: %j', (text) => {
  expect(parseOffsetsCsv(text)).toEqual([line('a,b', 0, 1234), line('#1', 1, 7)])
})

test.for([
  ['\n', 'the file has none'],
  ['topic,partition,end\nt,0,1', 'line 1: the partition'],
  ['topic,partition,current-offset,new-offset\nt,0,1,2', 'only one of the columns'],
  ['topic,partition,offset\nt,0,1,234', 'line 2: it has more columns'],
  ['t;0;1,23457E+11', '1,23457E+11 may be rounded'],
  ['t;0;12.000', 'format the column as plain digits'],
  ['t,0,1\r\n\r\nt,1,-1', 'line 3: the offset'],
  ['t,0,', 'line 1: the offset'],
  ['t,0,9007199254740992', 'the offset'],
  ['t,0,1\ng,t,1,1', 'line 2: it has 4 columns'],
  ['t 0 1', 'wanted topic,partition,offset'],
  ['"a\nb",t,0,1\n"g,t,1,1', 'line 3: a quote'],
  ['t,0,1\nt,0,2', 'line 2: an earlier line has another offset for t-0'],
  [',t,0,1', 'the group has no name'],
  ['a b,0,1', 'the topic must'],
])('refuses %j', ([text = '', message]) => {
  expect(() => parseOffsetsCsv(text)).toThrow(message)
})

test('gives each group its lines', () => {
  const named = [line('a', 0, 1), line('b', 0, 2)]
  expect([...offsetsByGroup(named, []).keys()]).toEqual(['a', 'b'])
  expect([...offsetsByGroup(named, ['b'])]).toEqual([['b', [named[1]]]])
  expect(() => offsetsByGroup(named, ['c'])).toThrow("none of group 'c'")
  expect([...offsetsByGroup([line(null, 0, 1)], ['c']).keys()]).toEqual(['c'])
  expect(() => offsetsByGroup([line(null, 0, 1)], [])).toThrow('name exactly one')
})
