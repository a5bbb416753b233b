/**
 * Parses and formats durations and sizes with units, such as `7d` and `1GiB`. Imports nothing else,
 * so a browser can load it too.
 */
export { parseDuration, parseSize } from './quantity.ts'
export { plainSetting, readableSetting, unitOfSetting } from './setting.ts'
