/** The routes under `/config` and `/mode`, each with and without a subject. */
import type { Operation } from '#kafka/security/acls'
import { setMode } from '../decisions/deletion.ts'
import {
  configInScope,
  deleteConfig,
  deleteMode,
  modeInScope,
  ownConfig,
  ownMode,
  setConfig,
} from '../decisions/settings.ts'
import { RegistryRefusal } from '../errors.ts'
import { flag } from './call.ts'
import type { Call, Routes } from './call.ts'
import { checkSubject, plainSubject, readConfig, readMode } from './input.ts'

const general: Routes = {
  async 'GET /config'(call) {
    const subject = scopeOf(call, 'DESCRIBE')
    const state = await call.current()
    const config = (flag(call, 'defaultToGlobal') ? configInScope : ownConfig)(state, subject)
    if (config !== undefined) return config
    throw new RegistryRefusal(
      'noOwnConfig',
      `Subject '${subject}' has no compatibility level of its own`,
    )
  },

  async 'PUT /config'(call) {
    const subject = scopeOf(call, 'ALTER_CONFIGS')
    const changes = readConfig(await call.body())
    if (subject !== null) checkSubject(subject)
    const { compatibilityLevel, ...others } = await call.change(({ state }) =>
      setConfig(state, subject, changes),
    )
    return { ...others, compatibility: compatibilityLevel }
  },

  'DELETE /config'(call) {
    const subject = scopeOf(call, 'ALTER_CONFIGS')
    return call.change(({ state }) => deleteConfig(state, subject))
  },

  async 'GET /mode'(call) {
    const subject = scopeOf(call, 'DESCRIBE')
    const state = await call.current()
    const mode = (flag(call, 'defaultToGlobal') ? modeInScope : ownMode)(state, subject)
    if (mode !== undefined) return { mode }
    throw new RegistryRefusal('noOwnMode', `Subject '${subject}' has no mode of its own`)
  },

  async 'PUT /mode'(call) {
    const subject = scopeOf(call, 'ALTER_CONFIGS')
    const mode = readMode(await call.body())
    if (subject !== null) checkSubject(subject)
    // Entering this mode may erase deleted versions, and leads to ids of the caller's choice.
    if (mode === 'IMPORT') call.permissions.need('ALTER_CONFIGS', null)
    return call.change((basis) => setMode(basis, subject, mode, flag(call, 'force')))
  },

  'DELETE /mode'(call) {
    const subject = scopeOf(call, 'ALTER_CONFIGS')
    return call.change(({ state }) => deleteMode(state, subject, flag(call, 'recursive')))
  },
}

export const settingRoutes: Routes = Object.fromEntries(
  Object.entries(general).flatMap(([route, answer]) => [
    [route, answer],
    [`${route}/:subject`, answer],
  ]),
)

/** The subject in the path, or null for the whole registry, whose settings every user may read. */
function scopeOf(call: Call, operation: Operation): string | null {
  const subject = plainSubject(call.param('subject')) || null
  if (subject !== null || operation !== 'DESCRIBE') call.permissions.need(operation, subject)
  return subject
}
