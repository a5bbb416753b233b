import { expect, test } from 'vitest'
import { NODES } from '../../../test/harness/nodes.ts'
import { allowsPrivateHooks } from './private-hooks.ts'

test('private hooks are allowed only between the oldest and the newest Node that the tests run on', () => {
  const [oldest, newest] = [Number.parseInt(NODES.oldest, 10), Number.parseInt(NODES.newest, 10)]
  const majors = [oldest - 1, oldest, newest, newest + 1]
  const verdicts = majors.map((major) => allowsPrivateHooks({ node: `${major}.0.0` }))
  expect(verdicts).toEqual([false, true, true, false])
})

test.each(['bun', 'deno', 'electron'])(
  '%s gets no private hook, whichever Node it names',
  (name) => {
    expect(allowsPrivateHooks({ node: NODES.oldest, [name]: '1.5.0' })).toBe(false)
  },
)
