import { expect, test } from 'vitest'
import { ConfigError, fromCommandLine, fromFile, mergeProperties } from './server-properties.ts'

test('a file is read as java.util.Properties does', () => {
  const { properties } = fromFile('# comment\nlog.dirs = /a,\\\n  /b\nnode.id:1\nname=caf\\u00e9\n')
  expect([...properties]).toEqual([
    ['log.dirs', '/a,/b'],
    ['node.id', '1'],
    ['name', 'café'],
  ])
})

test('a file with a broken escape is no configuration', () => {
  expect(() => fromFile('log.dirs=C:\\users\n')).toThrow(ConfigError)
})

test('later sources win', () => {
  const merged = mergeProperties([fromFile('a=1\nb=1'), fromCommandLine(['b=2', 'c=x=y'])])
  expect([...merged]).toEqual([
    ['a', '1'],
    ['b', '2'],
    ['c', 'x=y'],
  ])
})

test.each(['novalue', '=x'])('--set %s is refused', (setting) => {
  expect(() => fromCommandLine([setting])).toThrow(ConfigError)
})

test('only the command line takes units, and only for keys that it knows', () => {
  const { properties } = fromCommandLine(['log.retention.hours=7d', 'plugin.wait.ms=1x'])
  expect([...properties.values()]).toEqual(['168', '1x'])
  expect(() => fromCommandLine(['log.segment.bytes=1m'])).toThrow(ConfigError)
  expect(fromFile('log.retention.hours=7d').properties.get('log.retention.hours')).toBe('7d')
})
