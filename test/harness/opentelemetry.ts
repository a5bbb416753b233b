/** OpenTelemetry's own SDK, which is too large for the project's dependencies. */
import { symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'

import manifest from '../../package.json' with { type: 'json' }
import { installFromNpm } from './install.ts'

/** Returns the folder `node_modules` that has it. */
export async function installOpenTelemetry(): Promise<string> {
  const api = `@opentelemetry/api@${manifest.devDependencies['@opentelemetry/api']}`
  const others = ['sdk-node', 'instrumentation-http'].map((it) => `@opentelemetry/${it}@0.303.0`)
  return dirname(await installFromNpm([api, ...others]))
}

/** Lets the programs in `project` import it. */
export async function linkOpenTelemetry(project: string): Promise<void> {
  const scope = '@opentelemetry'
  symlinkSync(join(await installOpenTelemetry(), scope), join(project, 'node_modules', scope))
}
