import { expect, test } from 'vitest'

import { History } from './history.ts'

function historyOf(lines: string): History {
  const history = new History()
  for (const line of lines.split(', ')) {
    const [member = '', event = '', ...items] = line.split(' ')
    history.add({ member, event, items })
  }
  return history
}

test.each([
  ['a assigned t:0, a revoked t:0, b assigned t:0', []],
  ['a assigned t:0, a left, b assigned t:0', []],
  ['a assigned t:0, b assigned t:0, a revoked t:0', ['b got t:0, which a has']],
  ['a assigned t:0, a lost t:0', ['a lost: t:0']],
  ['a failed out of luck', ['a failed: out of luck']],
  ['a read t:0@7#1, b read, b read t:0@7#2', []],
  ['a read t:0@7#1, b read, a done t:0@7, b read t:0@7#1', []],
  ['a read t:0@7#1, a done t:0@7, b read, b read t:0@7#1', ['b read t:0@7#1, which was done']],
  ['a read t:0@7#6', ['a read t:0@7#6, beyond the delivery limit']],
])('the judge of groups: %s', (lines, violations) => {
  expect(historyOf(lines).violations).toEqual(violations)
})

test('the judge of groups finds a skipped record', () => {
  const history = historyOf('a read t:0@0, b read t:0@2#1')
  expect(history.unread(['t:0@0', 't:0@1', 't:0@2'])).toEqual(['t:0@1'])
})
