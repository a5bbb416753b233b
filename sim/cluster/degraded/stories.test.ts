import { expect, test } from 'vitest'
import { Trace } from '#foundation/simulated'
import { byDepth } from '../../../test/harness/depth.ts'
import { runStory } from './index.ts'
import type { StoryPlan } from './index.ts'
import { STORIES } from './stories.ts'
import type { Story } from './stories.ts'

type Row = readonly [StoryPlan['story'], StoryPlan['degradation']]

const ALL = (Object.keys(STORIES) as Row[0][]).flatMap((story) => {
  const { degradation }: Story = STORIES[story]
  return (degradation ? [degradation] : (['hanging', 'slow'] as const)).map((it): Row => [
    story,
    it,
  ])
})
const TYPICAL: Row[] = [
  ['a degraded data dir', 'hanging'],
  ['one degraded disk', 'slow'],
  ['overloaded disks', 'slow'],
  ['stalls, and then a death', 'hanging'],
  ['a hang beside a slow disk', 'hanging'],
]

test(
  'a controller that cannot read its log resigns although a voter is slow',
  { tags: 'ci' },
  async () => {
    const story = 'a hang beside a slow disk'
    const plan = { seed: 1305199885, story, degradation: 'hanging', hitsController: true } as const
    expect((await runStory(plan, Trace.none)).failure).toBeNull()
  },
)

test(
  'a controller that cannot read its log resigns although a voter is behind',
  { tags: 'ci' },
  async () => {
    const story = 'a hang while a voter is behind'
    const plan = { seed: 1, story, degradation: 'hanging', hitsController: false } as const
    expect((await runStory(plan, Trace.none)).failure).toBeNull()
  },
)

test.for(byDepth(TYPICAL, TYPICAL, ALL))(
  'a node leaves the in-sync set only where it may: %s, %s',
  { tags: 'ci' },
  async ([story, degradation]) => {
    const { failure } = await runStory(
      { seed: 1, story, degradation, hitsController: true },
      Trace.none,
    )
    expect(failure).toBeNull()
  },
)
