import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { nodeDisk } from '#foundation/io'
import { readServerProperties } from './properties-file.ts'
import { ConfigError } from './server-properties.ts'

function save(bytes: Buffer): string {
  const file = join(mkdtempSync(join(tmpdir(), 'highwater-properties-')), 'server.properties')
  writeFileSync(file, bytes)
  return file
}

function read(bytes: Buffer): Record<string, string> {
  return Object.fromEntries(readServerProperties(nodeDisk, save(bytes)).properties)
}

const TEXT = '# Préparé\nnode.id=7\nlog.dirs=/srv/données\n'
const WANTED = { 'node.id': '7', 'log.dirs': '/srv/données' }
const windowsText = TEXT.replaceAll('\n', '\r\n')

describe('a server.properties', () => {
  it.each([
    ['UTF-8', Buffer.from(TEXT)],
    ['UTF-8 by Notepad', Buffer.from(`\ufeff${windowsText}`)],
    ['UTF-16 by PowerShell', Buffer.from(`\ufeff${windowsText}`, 'utf16le')],
    ['Latin-1', Buffer.from(TEXT, 'latin1')],
    ['old Mac line ends', Buffer.from(TEXT.replaceAll('\n', '\r'))],
    ['escapes', Buffer.from('node.id=7\nlog.dirs=/srv/donn\\u00e9es')],
    [
      'UTF-8 with a comment in Windows-1252',
      Buffer.concat([Buffer.from('# \u0093a\u0094\n', 'latin1'), Buffer.from(TEXT)]),
    ],
  ])('is the same, saved as %s', (_, bytes) => {
    expect(read(bytes)).toEqual(WANTED)
  })

  it('is refused in UTF-16 without a byte order mark', () => {
    expect(() => read(Buffer.from(TEXT, 'utf16le'))).toThrow('UTF-16 without a byte order mark')
  })

  it('is refused when Latin-1 has no letter for a byte', () => {
    const bytes = Buffer.from('node.id=7\nbroker.rack=5\u0080\n', 'latin1')
    expect(() => read(bytes)).toThrow(ConfigError)
    expect(() => read(bytes)).toThrow('line 2 has a byte that is no letter in Latin-1')
  })

  it('causes a warning when it has no settings', () => {
    const warningsOf = (text: string) =>
      readServerProperties(nodeDisk, save(Buffer.from(text))).warnings ?? []
    expect(warningsOf('')).toEqual([expect.stringContaining('has no settings')])
    expect(warningsOf(TEXT)).toEqual([])
  })

  it('does not create a new directory beside the one that Apache Kafka made from the same file', () => {
    const folder = mkdtempSync(join(tmpdir(), 'highwater-moved-'))
    const text = Buffer.from(`log.dirs=${folder}/a,${folder}/données`)
    expect(read(text)).toEqual({ 'log.dirs': `${folder}/a,${folder}/données` })
    mkdirSync(`${folder}/donnÃ©es`)
    expect(() => read(text)).toThrow(
      `${folder}/données does not exist, but ${folder}/donnÃ©es does`,
    )
    mkdirSync(`${folder}/données`)
    expect(read(text)).toHaveProperty(['log.dirs'])
  })
})
