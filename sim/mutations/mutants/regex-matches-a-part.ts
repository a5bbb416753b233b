import type { Mutant } from '../mutant.ts'

export const regexMatchesAPart: Mutant = {
  name: 'regex-matches-a-part',
  title: 'A regular expression matches a part of a name: `orders` also reads `orders-2`',
  source: 'franz-go #1410, librdkafka #5251',
  profile: 'groups',
  needs: (run) => run.nodes.length === 1 && run.consumers.regexChance > 0,
  complaint: /^subscription:/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/coordinators/groups/consumer/regex.ts',
      find: 'last?.pattern ?? compileRe2(regex)',
      replace: 'last?.pattern ?? compileRe2(`.*(${regex}).*`)',
    },
  ],
}
