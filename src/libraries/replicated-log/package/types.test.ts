/** Which signature a call gets. The type check runs these. */
import { expectTypeOf, test } from 'vitest'
import { openLog, openStateMachine } from './index.ts'
import type { Log, ReadOnlyLog } from './index.ts'

const openUntyped = async (text: string) => ({
  log: await openLog('log', JSON.parse(text)),
  machine: await openStateMachine('log', JSON.parse(text)),
})

const openReadOnly = async (brokers: string[]) => ({
  log: await openLog('log', { brokers, readOnly: true }),
  machine: await openStateMachine('log', {
    brokers,
    initial: () => ({ count: 0 }),
    apply: (state) => ++state.count,
    readOnly: true,
  }),
})

test('options of type any open a writer, and so does the type of the function', () => {
  expectTypeOf(openUntyped).returns.resolves.toExtend<{ log: Log; machine: { log: Log } }>()
  expectTypeOf<ReturnType<typeof openLog>>().toEqualTypeOf<Promise<Log>>()
  expectTypeOf<ReturnType<typeof openStateMachine>>().resolves.toHaveProperty('commit')
})

test('readOnly opens a reader, whose state is inferred', () => {
  type Opened = Awaited<ReturnType<typeof openReadOnly>>
  expectTypeOf<Opened['log']>().toEqualTypeOf<ReadOnlyLog>()
  expectTypeOf<Opened['machine']>().not.toHaveProperty('commit')
  expectTypeOf<Opened['machine']['state']['count']>().toBeNumber()
})
