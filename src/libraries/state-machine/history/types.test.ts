/** Code that reads no results need not name them. The type check runs these. */
import { expectTypeOf, test } from 'vitest'
import type {
  ChangeReader,
  ChangesOptions,
  OpenReaderOptions,
  ReadOnlyStateMachine,
  StateMachine,
  StoredChange,
} from '#libraries/embedded-log'

type State = { cents: number }
type Machine = StateMachine<State, string, number, string>
type Reading = 'openReader' | 'changes'

/** As a program declares it for a wrapper or a mock. */
interface OwnHistory {
  changes(options?: ChangesOptions): AsyncGenerator<StoredChange<string>, void, undefined>
  openReader(name: string, options?: OpenReaderOptions): Promise<ChangeReader<string>>
}

test('code that only reads need not name the type of the results', () => {
  expectTypeOf<Machine>().toExtend<Pick<StateMachine<State, string>, Reading>>()
  expectTypeOf<Machine>().toExtend<Omit<StateMachine<State, string>, 'commit'>>()
  expectTypeOf<Machine>().toExtend<Pick<ReadOnlyStateMachine<State, string>, 'changes'>>()
  expectTypeOf<Machine>().toExtend<StateMachine<State, string, unknown>>()
  expectTypeOf<Machine>().toExtend<OwnHistory>()
})

const wrap = (machine: Machine): Pick<Machine, Reading> => ({
  changes: (options?: ChangesOptions) => machine.changes(options),
  openReader: (name: string, options?: OpenReaderOptions) => machine.openReader(name, options),
})

test('a wrapper without results stands in for a machine', () => {
  expectTypeOf<OwnHistory>().toExtend<ReturnType<typeof wrap>>()
  expectTypeOf<Awaited<ReturnType<Machine['openReader']>>>().toEqualTypeOf<ChangeReader<string>>()
})

const openEither = (machine: Machine | StateMachine<State, number, string, number>) =>
  machine.openReader('audit')

test('one call takes machines with different changes', () => {
  expectTypeOf<Awaited<ReturnType<typeof openEither>>>().toExtend<ChangeReader<string | number>>()
})
