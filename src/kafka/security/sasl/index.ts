export { readClientSasl } from './client-settings.ts'
export { formatJaas } from './jaas.ts'
export { JAAS_FILE_PROPERTY, JaasFile } from './jaas-file.ts'
export { readJaas, readMechanism, refuseCustomClass } from './keys.ts'
export { jaasKeyOf, jaasOf, readSaslSettings, usesSasl } from './listener-settings.ts'
export type { EnabledMechanism, SaslSettings } from './listener-settings.ts'
export { LoginReport } from './login-report.ts'
export { loginOf, NO_BYTES } from './mechanism.ts'
export type { Login, Mechanism, ServerStep, Verdict } from './mechanism.ts'
export { tokenWarnings } from './oauth/token-check.ts'
export { isPlainPassword } from './plain.ts'
export { readScramArgument } from './scram-argument.ts'
export {
  allowsIterations,
  saltPassword,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
  SCRAM_SALT_BYTES,
  SCRAM_SINCE,
  scramCredential,
  scramMechanism,
} from './scram-keys.ts'
export type { ScramMechanism } from './scram-keys.ts'
export { ScramPasswords, ScramUsers } from './scram-users.ts'
export { isSameSecret } from './mechanism.ts'
