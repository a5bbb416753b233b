import { expect, test } from 'vitest'
import { TestWorld } from '../../harness/test-world.ts'
import { checkDataPlace } from '../../../src/app/node/storage/misplaced-data.ts'

/** @param volumes null outside the image */
function warningsOf(
  dirs: string[],
  nodes: string[],
  volumes: string[] | null,
  isNamed = true,
): string[] {
  const { disk } = new TestWorld().io
  const write = (dir: string, name: string, text = ''): void => {
    disk.makeDirectory(dir)
    disk.writeFile(`${dir}/${name}`, Buffer.from(text))
  }
  for (const dir of nodes) write(dir, 'meta.properties')
  write('/etc', 'hosts')
  const mounts = ['/', '/proc', '/dev/shm', '/etc/hosts', ...(volumes ?? ['/other'])]
  write('/proc/self', 'mounts', mounts.map((path) => `/dev/sda ${path} ext4 rw 0 0\n`).join(''))
  const properties = new Map([['log.dirs', dirs.join()]])
  return checkDataPlace(disk, dirs, [
    ...(volumes === null ? [] : [{ origin: 'image', properties } as const]),
    ...(isNamed ? [{ origin: 'file', properties } as const] : []),
  ])
}

test.for<[string, string, string[] | null]>([
  ['/v', '/v/data', null],
  ['/v', '/v/kafka/data', ['/v']],
])('%s is not formatted above the data in %s', ([dir, old, volumes]) => {
  expect(() => warningsOf([dir], [old], volumes)).toThrow(`data in ${old}. `)
})

test.for<[string, string, string[]]>([
  ['/v/data', '/v', ['/v']],
  ['/v/new', '/v/old', ['/v']],
  ['/v', '/my disk/kafka-log0', ['/v', '/my\\040disk']],
])('%s is formatted beside the data in %s only if the user has named it', ([dir, old, volumes]) => {
  expect(() => warningsOf([dir], [old], volumes, false)).toThrow(`data in ${old}. `)
  expect(warningsOf([dir], [old], volumes)).toEqual([expect.stringContaining(`data in ${old}. `)])
})

test.for<[string[], string, string]>([
  [['/tmp/kraft-combined-logs'], '/v', '/tmp/kraft-combined-logs'],
  [['/v2'], '/v/kafka/data', '/v2'],
  [['/dev/shm/a'], '/v/data', '/dev/shm/a'],
  [['/v/new', '/metadata'], '/v/old', '/metadata'],
  [['/v/data', '/added'], '/v/data', '/added'],
  [['/v/a/b/c', '/added'], '/v/a/b/c', '/added'],
])('%j is rejected while a volume holds the node in %s', ([dirs, old, outside]) => {
  expect(() => warningsOf(dirs, [old], ['/v'])).toThrow(
    `Cannot format ${outside}: it is on no volume, so its data would be deleted with the container, and there is a node's data in ${old}. `,
  )
})

test('a node in the image names each directory that is on no volume, also when it is formatted', () => {
  const warnings = warningsOf(['/v/a', '/v2', '/dev/shm/a'], ['/v2'], ['/v'])
  expect(warnings.map((it) => it.split(' is on no volume')[0])).toEqual(['/v2', '/dev/shm/a'])
})

test.for<[string, string[], string[], string[] | null]>([
  ['an empty volume', ['/v'], [], ['/v']],
  ['data that a restore has kept', ['/v'], ['/v', '/v/highwater.before.x'], ['/v']],
  ['an added disk', ['/w', '/v'], ['/v'], ['/v', '/w']],
  ['other nodes of a machine', ['/v/2'], ['/v/1', '/other'], null],
])('a node does not warn of %s', ([, dirs, nodes, volumes]) => {
  expect(warningsOf(dirs, nodes, volumes)).toEqual([])
})

test.for([
  ['/v/data # the big disk', 'A comment'],
  ['/v/data # on /dev/sdb', 'A comment'],
  ['/v/data ; the big disk', 'A comment'],
  ['/cwd/"/v/data"', 'without quotes'],
  ["/cwd/'data'", 'without quotes'],
  ['/cwd/~/data', 'neither ~'],
  ['/cwd/$HOME/data', 'nor a variable'],
  ['/v/node-${ID}', 'nor a variable'],
] as const)('%s is not created, but is used if it exists', ([dir, advice]) => {
  expect(() => warningsOf([dir], [], null)).toThrow(advice)
  expect(() => warningsOf(['/w', dir], ['/w'], null)).toThrow(advice)
  expect(warningsOf([dir], [dir], null)).toEqual([])
})

test.for(["/home/o'neil/my data", '/RUNNER~1/data', '/Project #2/data'])('%s is created', (dir) => {
  expect(warningsOf([dir], ['/Project #2/other'], null)).toEqual([])
})
