/**
 * A setting's value as people write it, to and from Kafka's form. The console's page may import this
 * file. The code is in `base`, because `highwater start` needs it and loads no client.
 */
export { plainSetting, readableSetting, unitOfSetting } from '../../base/units/index.ts'
