import { expect, test } from 'vitest'
import type { TlsPeer } from '#foundation/io'
import { World } from '#foundation/simulated'
import { TlsHandshakes } from './tls-handshakes.ts'
import type { TlsHandshakesOptions } from './tls-handshakes.ts'

test.for([
  { who: 'a stopping process', isAbandoned: true, pausesMs: [0, 5, 5], warns: false },
  { who: 'two stops', isAbandoned: true, pausesMs: [0, 90_000], warns: false },
  { who: 'quick retries', isAbandoned: true, pausesMs: [0, 400, 400, 400], warns: true },
  { who: 'slow retries', isAbandoned: true, pausesMs: [0, 30_000], warns: true },
  { who: 'an alert', isAbandoned: false, pausesMs: [0], warns: true },
])(
  'handshakes that fail by $who are a warning: $warns',
  async ({ isAbandoned, pausesMs, warns }) => {
    const world = new World({ seed: 1 })
    const { io, telemetry } = world.machine('a').process('node')
    const options = { io, name: 'SSL', protocol: 'SSL', onClosed() {} }
    const handshakes = new TlsHandshakes(options as unknown as TlsHandshakesOptions)
    const peer: Partial<TlsPeer> = {
      remoteHost: '10.0.0.2',
      destroy() {},
      watch: (watcher) => watcher.onFailure({ kind: 'protocol', reason: 'any', isAbandoned }),
    }
    for (const forMs of pausesMs) {
      await world.run({ forMs })
      handshakes.add(peer as TlsPeer)
    }
    expect(telemetry.lines.at(-1)?.level).toBe(warns ? 'warn' : 'info')
    expect(handshakes.counts.protocol).toBe(pausesMs.length)
  },
)
