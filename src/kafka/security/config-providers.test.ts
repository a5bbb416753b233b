import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { resolveProviders } from './config-providers.ts'

const PACKAGE = 'org.apache.kafka.common.config.provider'
const { disk } = new World({ seed: 1 }).machine('node').process('test').io
disk.makeDirectory('/run')
disk.writeFile('/run/a', Buffer.from('k=$&${env:A}'))
disk.writeFile('/runner', Buffer.from('k=outside'))

function resolve(value: string) {
  const given = {
    'config.providers': 'file, dir,env,vault',
    'config.providers.file.class': `${PACKAGE}.FileConfigProvider`,
    'config.providers.file.param.allowed.paths': '/run',
    'config.providers.dir.class': `${PACKAGE}.DirectoryConfigProvider`,
    'config.providers.env.class': `${PACKAGE}.EnvVarConfigProvider`,
    'config.providers.env.param.allowlist.pattern': 'A|B',
    value,
  }
  return resolveProviders(new Map(Object.entries(given)), {
    disk,
    environment: { A: '1', AA: '2' },
  })
}

test('placeholders are filled in once, and only for listed providers', () => {
  const { properties } = resolve('${env:A} ${file:/run/a:k} ${dir:/run:a} ${other:A}')
  expect(properties.get('value')).toBe('1 $&${env:A} k=$&${env:A} ${other:A}')
})

test('the colon of a Windows drive belongs to the path', () => {
  expect(resolve('${file:C:/run/a:k}').problems.get('value')).toContain('C:/run/a is not in')
})

test.each([
  ['${env:B}', 'has no value'],
  ['${env:AA}', 'allowlist.pattern'],
  ['${file:/run/a:toString}', 'has no value'],
  ['${file:/run/b:k}', '/run/b'],
  ['${file:/run/../runner:k}', 'allowed.paths'],
  ['${dir:/run:../runner}', 'has no value'],
  ['${vault:a}', '.class must be'],
])('%s is a problem', (text, reason) => {
  expect(resolve(text).problems.get('value')).toContain(reason)
})
