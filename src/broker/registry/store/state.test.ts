import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { DraftRecord } from '#kafka/coordinator-records'
import { deleteSubject, deleteVersion, setMode } from '../decisions/deletion.ts'
import { markOf, newId } from '../decisions/ids.ts'
import { deleteConfig, deleteMode, setConfig } from '../decisions/settings.ts'
import { RegistryRefusal } from '../errors.ts'
import { keyOf, LEVELS, recordOf, versionRecord } from './records.ts'
import { RegistryState } from './state.ts'
import type { Basis } from './store-driver.ts'

type Change = (basis: Basis) => readonly DraftRecord[]

const SUBJECTS = ['a', 'b']
const subject = fc.constantFrom(...SUBJECTS)
const scope = fc.constantFrom(null, ...SUBJECTS)
const version = fc.integer({ min: 1, max: 3 })

/** The same key, as other registries have written it. */
const spelling = fc.constantFrom<(key: string) => string>(
  (key) => key,
  (key) => key.replace(/"magic":\d/, '"magic":7'),
  (key) => ` ${key}`,
)

function spelled(spell: (key: string) => string, { key, value }: DraftRecord): DraftRecord {
  return { key: Buffer.from(spell(key.toString())), value }
}

const addition = fc.tuple(subject, spelling).map(([name, spell]): Change => (basis) => {
  const [number, id] = [basis.state.nextVersion(name), newId(basis)]
  const key = keyOf({ subject: name, version: number })
  return [spelled(spell, recordOf(key, { id, schema: `"s${id}"` })), markOf(basis, id)]
})

const changes = fc.array(
  fc.oneof(
    addition,
    addition,
    fc
      .tuple(subject, version, spelling, fc.nat())
      .map(([name, number, spell, ts]): Change => ({ state }) => {
        const old = state.version(name, number)
        return old ? [spelled(spell, versionRecord({ ...old, unknownFields: { ts } }))] : []
      }),
    fc.tuple(subject, version, fc.boolean()).map(
      (it): Change =>
        (basis) =>
          deleteVersion(basis, ...it).records,
    ),
    fc.tuple(subject, fc.boolean()).map(
      (it): Change =>
        (basis) =>
          deleteSubject(basis, ...it).records,
    ),
    fc.tuple(scope, fc.constantFrom(...LEVELS), spelling).map(
      ([name, compatibilityLevel, spell]): Change =>
        ({ state }) =>
          setConfig(state, name, { compatibilityLevel }).records.map((it) => spelled(spell, it)),
    ),
    fc.tuple(scope, fc.constantFrom('IMPORT', 'READWRITE'), fc.boolean()).map(
      (it): Change =>
        (basis) =>
          setMode(basis, ...it).records,
    ),
    scope.map(
      (name): Change =>
        ({ state }) =>
          deleteConfig(state, name).records,
    ),
    fc.tuple(scope, fc.boolean()).map(
      (it): Change =>
        ({ state }) =>
          deleteMode(state, ...it).records,
    ),
  ),
  { minLength: 20, maxLength: 60 },
)

function logOf(all: readonly Change[]): DraftRecord[] {
  const state = new RegistryState()
  return all.flatMap((change) => {
    try {
      const records = change({
        state,
        lineage: 'one',
        isRestored: false,
        earlierIdLast: 0,
        nowMs: 0,
      })
      for (const record of records) expect(state.apply(record)).toBeNull()
      return records
    } catch (error) {
      if (error instanceof RegistryRefusal) return []
      throw error
    }
  })
}

/** Keeps the last record of each key below `end`, unless that is a tombstone. */
function compacted(log: readonly DraftRecord[], end: number): DraftRecord[] {
  const old = log.slice(0, end)
  const isKept = (it: DraftRecord) =>
    it.value !== null && old.findLast(({ key }) => key.equals(it.key)) === it
  return [...old.filter(isKept), ...log.slice(end)]
}

/** All that a request could learn from the fold. */
function viewOf(log: readonly DraftRecord[]) {
  const state = new RegistryState()
  for (const record of log) state.apply(record)
  const { configs, modes, mark, highestId } = state
  const versions = SUBJECTS.map((it) => [state.versionsOf(it), state.nextVersion(it)])
  const byId = Array.from({ length: highestId + 1 }, (_, id) => state.withId(id))
  return { configs, modes, mark, versions, byId, subjects: new Set(state.subjects()) }
}

test('the fold equals that of the log compacted up to any offset', async () => {
  await fc.assert(
    fc.property(changes, fc.nat(), (all, place) => {
      const log = logOf(all)
      for (const end of [place % (log.length + 1), log.length]) {
        expect(viewOf(compacted(log, end))).toEqual(viewOf(log))
      }
    }),
  )
})

test('no record is an error', async () => {
  const keytype = fc.constantFrom(
    'SCHEMA',
    'CONFIG',
    'MODE',
    'DELETE_SUBJECT',
    'CLEAR_SUBJECT',
    'NOOP',
  )
  const any = fc.jsonValue({ maxDepth: 2 })
  const key = fc.record(
    { magic: fc.constant(0), keytype, subject: fc.oneof(subject, any), version },
    { requiredKeys: ['keytype'] },
  )
  const value = fc.record(
    {
      id: fc.oneof(version, any),
      schema: fc.string(),
      version: any,
      references: any,
      metadata: any,
      mode: any,
    },
    { requiredKeys: [] },
  )
  const bytesOf = (json: fc.Arbitrary<unknown>) =>
    fc.oneof(json, any).map((it) => Buffer.from(JSON.stringify(it)))
  const records = fc.array(fc.record({ key: bytesOf(key), value: fc.option(bytesOf(value)) }))
  await fc.assert(
    fc.property(records, (log) => {
      const state = new RegistryState()
      for (const record of log) expect(() => state.apply(record)).not.toThrow()
    }),
  )
})

test('a record that is nested too deeply stops no node', () => {
  const { key } = recordOf(keyOf({ subject: 'a', version: 1 }), {})
  const deep = `${'{"a":'.repeat(100_000)}1${'}'.repeat(100_000)}`
  const state = new RegistryState()
  state.apply({ key, value: Buffer.from(`{"id":9,"schema":"","ruleSet":${deep}}`) })
  expect([state.nextVersion('a'), state.highestId]).toEqual([2, 9])
})
