import { expect, it } from 'vitest'
import { topicConfig, topicConfigNames } from '#kafka/metadata'
import { OWN_TOPIC_KEYS } from './configs.ts'

it("the client knows each of Highwater's own topic keys", () => {
  const own = topicConfigNames.filter((key) => topicConfig(key)?.origin === 'Highwater')
  expect(OWN_TOPIC_KEYS).toEqual(own)
})
