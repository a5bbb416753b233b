/** Starts Kafka Streams and Connect. Their jars are large, so only the long checks fetch them. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { kafkaJars, startJavaTool, type JavaOptions } from '../../harness/apache.ts'
import type { Settings } from '../../harness/broker.ts'
import { temporaryFolder, type Child } from '../../harness/processes.ts'

/** Starts a class of these jars whose first argument is a properties file. */
export async function startApplication(
  className: string,
  settings: Settings,
  ...args: readonly string[]
): Promise<Child> {
  return startProgram(className, settings, args, { jars: await kafkaJars('applications') })
}

/** The same with another class path. */
export function startProgram(
  className: string,
  settings: Settings,
  args: readonly string[],
  classPath: JavaOptions,
): Child {
  const folder = temporaryFolder('application')
  const file = join(folder, 'application.properties')
  writeFileSync(
    file,
    Object.entries(settings)
      .map(([key, value]) => `${key}=${value}\n`)
      .join(''),
  )
  // A killed JVM does not delete its temporary files.
  const env = { JDK_JAVA_OPTIONS: `-Djava.io.tmpdir=${folder}` }
  return startJavaTool(className, [file, ...args], { ...classPath, env })
}
