export { readFormatNode, readRestoreNode, readSettings } from './storage/format-node.ts'
export { deleteStrays, findStrays } from './storage/strays.ts'
export type { Stray, StrayReason } from './storage/strays.ts'
export { backupKeyOf, backupSettingsOf, s3SettingsOf } from './config/backup-settings.ts'
export { readLogLevels } from './config/log-levels.ts'
export { fromEnvironment } from './config/environment.ts'
export {
  existsInImage,
  imageDefaults,
  isInImage,
  mountedConfigFile,
  withSecretFiles,
} from './config/image.ts'
export { readServerProperties } from './config/properties-file.ts'
export {
  allProperties,
  ConfigError,
  fromCommandLine,
  fromFile,
} from './config/server-properties.ts'
export type { PropertySource } from './config/server-properties.ts'
export { StartGivenUp, startNode } from './start-node.ts'
export { startWithAddressFile } from './address-file/start.ts'
export type { RunningNode } from './node-core.ts'
export { withProvidedValues } from './config/provided.ts'
export { RefusedByPeers } from './config/config-error.ts'
export { checkDataPlace, checkFolderNames } from './storage/misplaced-data.ts'
