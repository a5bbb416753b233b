import { expect, test } from 'vitest'
import { backupSettingsOf } from './backup-settings.ts'
import { fromEnvironment } from './environment.ts'
import { readNodeConfig } from './node-config.ts'
import { fromCommandLine } from './server-properties.ts'

const KEY = Buffer.alloc(32, 0xfb)
const configOf = (...set: string[]) => readNodeConfig([fromCommandLine(set)])

test('the backup is off without a URL', () => {
  expect(backupSettingsOf(configOf().settings)).toBeNull()
  expect(backupSettingsOf(configOf('backup.url=', 'backup.interval.ms=500').settings)).toBeNull()
})

test('the variables of the image set it up', () => {
  const { settings, warnings } = readNodeConfig([
    fromEnvironment({
      KAFKA_BACKUP_URL: 's3://bucket/a/b',
      KAFKA_BACKUP_S3_ENDPOINT: 'http://store:9000',
      KAFKA_BACKUP_S3_SESSION_TOKEN: '',
      HIGHWATER_BACKUP_S3_ACCESS_KEY_ID: 'id',
      HIGHWATER_BACKUP_S3_SECRET_ACCESS_KEY: 'secret\n',
      HIGHWATER_BACKUP_RETENTION_MS: '-1',
    }),
  ])
  expect(warnings).toEqual([])
  const s3 = { endpoint: 'http://store:9000', accessKeyId: 'id', secretAccessKey: 'secret' }
  expect(backupSettingsOf(settings)).toStrictEqual({
    store: { url: 's3://bucket/a/b', s3: { ...s3, credentials: 'keys' } },
    key: undefined,
    checkIntervalMs: 604_800_000,
    intervalMs: 10_000,
  })
})

test.each(['hex', 'base64', 'base64url'] as const)('the key may be written as %s', (encoding) => {
  const config = configOf('backup.url=file:///b', `backup.encryption.key=${KEY.toString(encoding)}`)
  expect(backupSettingsOf(config.settings)?.key).toEqual(KEY)
})

test.each([
  ['backup.url=/mnt/backup', 'wanted s3://bucket/prefix or file:///path'],
  ['backup.url=s3://id:canary@bucket', 'wanted s3://bucket/prefix'],
  ['backup.s3.endpoint=https://id:canary@store', 'without credentials'],
  ['backup.encryption.key=canary', 'found a secret, wanted 32 bytes'],
  // An unset variable in a template must not turn the encryption off.
  ['backup.encryption.key=', 'wanted 32 bytes'],
  ['backup.encryption.kye=canary', 'did you mean backup.encryption.key?'],
  ['backup.compression=canary', 'Cannot set backup.compression: no such key'],
  ['backup.interval.ms=1\\\nbackup.s3.secret.access.key=canary', 'wanted an integer'],
])('%j refuses the start, and repeats no secret', (setting, cause) => {
  const start = () => configOf('backup.url=file:///b', setting)
  expect(start).toThrow(cause)
  expect(start).not.toThrow('canary')
})

test('a key of the backup that does not exist refuses the start without backup.url too', () => {
  expect(() => configOf('backup.uri=file:///b')).toThrow('did you mean backup.url?')
  expect(() => configOf('backup.bucket=b')).toThrow('no such key of the backup')
})
