/** Durations and sizes as people write them. Imports nothing else, so a browser can load it too. */
export { parseDuration, parseSize } from './quantity.ts'
export { plainSetting, readableSetting, unitOfSetting } from './setting.ts'
