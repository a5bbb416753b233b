import type { Mutant } from '../mutant.ts'
import { hasOneNode } from '../needs.ts'

export const allowHidesDeny: Mutant = {
  name: 'allow-hides-deny',
  title: 'The first matching ACL decides, so an ALLOW can hide a DENY',
  source: 'KAFKA-14214',
  profile: 'security',
  needs: hasOneNode,
  complaint: /^authorization:/,
  seeds: 100,
  patches: [
    {
      file: 'src/kafka/security/acls/authorize.ts',
      find: 'applying.find(({ permissionType }) => permissionType !== ALLOW) ?? ',
      replace: '',
    },
  ],
}
