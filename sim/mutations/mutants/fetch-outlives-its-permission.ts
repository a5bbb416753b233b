import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const fetchOutlivesItsPermission: Mutant = {
  name: 'fetch-outlives-its-permission',
  title:
    'A waiting Fetch is authorized only once, and gets records written after its permission was removed',
  source: 'CWE-367',
  profile: 'security',
  needs: hasOneNode,
  complaint: /^authorization:/,
  seeds: 100,
  patches: [
    {
      file: 'src/broker/server/authorization.ts',
      find: 'if (acls !== cachedAcls) errorCodeByTopic.clear()',
      replace: '',
    },
  ],
}
