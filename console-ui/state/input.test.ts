import { expect, test } from 'vitest'
import { answerTo, questionOf } from './question.ts'
import { wholeNumber, whyNoNumber } from './whole-number.ts'

test.for(['1e3', '1,000', '1.5', '-1', '0x10', ' ', 'ten', '9007199254740993'])(
  '"%s" is refused, and not taken for another number',
  (text) => {
    expect(wholeNumber(text)).toBeNull()
    expect(whyNoNumber(text)).toContain(`"${text}"`)
  },
)

test('digits are a number, and an empty field is no mistake', () => {
  expect([wholeNumber(' 1000 '), whyNoNumber('1000'), whyNoNumber('')]).toEqual([1000, null, null])
})

test('an answer is shown only for its own question, whatever the order and the number of rows', () => {
  const query = { table: 'users', search: '', limit: 50 }
  const received = { question: questionOf(query), value: ['ada'], error: 'late' }
  const shownFor = (change: object) => answerTo(questionOf({ ...query, ...change }), received)
  expect(shownFor({ search: 'bob' })).toEqual({ earlier: ['ada'] })
  expect(shownFor({ table: 'orders' })).toEqual({ earlier: ['ada'] })
  expect(shownFor({ limit: 100, order: '-key' }).value).toEqual(['ada'])
})
