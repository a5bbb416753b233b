/** Starts the Java programs of this folder. Java could run their sources, but would compile them at each start. */
import { globSync } from 'node:fs'
import { join } from 'node:path'

import { JAVAC_FLAGS, kafkaJars, startJavaTool } from '../../harness/apache.ts'
import { required } from '../../harness/install.ts'
import { runOk, type Child } from '../../harness/processes.ts'
import { folderOfRun } from '../../harness/shared-folders.ts'
import { installJava } from '../install.ts'

export async function startJava(className: string, args: readonly string[] = []): Promise<Child> {
  await required(installJava())
  const jars = await kafkaJars('newest')
  const sources = globSync(join(import.meta.dirname, '*.java'))
  const classes = await folderOfRun('java-clients', (folder) =>
    runOk('javac', [...JAVAC_FLAGS, '-cp', join(jars, '*'), '-d', folder, ...sources]),
  )
  return startJavaTool(className, args, { jars, classes })
}
