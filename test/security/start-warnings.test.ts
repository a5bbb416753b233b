import { expect, test } from 'vitest'
import { SecuredWorld } from '../harness/permissions/secured-world.ts'

test('a node warns at its start of PLAIN without TLS beyond loopback', async () => {
  const world = new SecuredWorld()
  await world.run(() => world.start(1))
  expect(world.log.join('\n')).toMatch(
    /^warn security.risk: Passwords.* USERS .*offers PLAIN.*listener.security.protocol.map/m,
  )
})
