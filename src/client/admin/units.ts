/**
 * Converts a setting's value between the form with a unit that people write and Kafka's plain
 * number. The console's page may import this file. The implementation is in `base`, because
 * `highwater start` needs it and must not load the client.
 */
export { plainSetting, readableSetting, unitOfSetting } from '#foundation/base/units'
