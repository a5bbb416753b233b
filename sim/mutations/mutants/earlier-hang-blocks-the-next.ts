import type { Mutant } from '../mutant.ts'

export const earlierHangBlocksTheNext: Mutant = {
  name: 'earlier-hang-blocks-the-next',
  title:
    'A disk that has hung lately is no better than one that hangs now, so no replica leaves the ISR',
  source: 'Highwater',
  profile: 'degraded',
  needs: ({ plan }) => plan?.story === 'a hang, and then another',
  complaint: /^no writes:/,
  seeds: 5,
  patches: [
    {
      file: 'src/broker/liveness/disk-health.ts',
      find: 'if (this.#hangsAlone(last, recentProbeMs)) return true',
      replace: '',
    },
  ],
}
