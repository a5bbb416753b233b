import { expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { KafkaError, UnreachableError } from './errors.ts'
import { nullOnError } from './partial.ts'

const REFUSAL = new KafkaError(errorCodes.TOPIC_AUTHORIZATION_FAILED, 'describe a topic')

test.for([REFUSAL, new UnreachableError('Cannot reach node 2')])(
  'a listing goes on after %s only if somebody is told',
  async (error) => {
    const told: Error[] = []
    expect(await nullOnError(Promise.reject(error), (it) => void told.push(it))).toBeNull()
    expect(told).toEqual([error])
    await expect(nullOnError(Promise.reject(error), undefined)).rejects.toBe(error)
  },
)

test('a listing does not take a bug for a missing part', async () => {
  const bug = new TypeError('undefined is not a function')
  await expect(nullOnError(Promise.reject(bug), () => {})).rejects.toBe(bug)
})
