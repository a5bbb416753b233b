/** Apache Kafka out of its own jars: the tools as oracle and client, a broker as peer. */
import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { basename, delimiter, join } from 'node:path'

import { singleNodeSettings, type Broker, type Settings } from './broker.ts'
import { Child, freePorts, projectRoot, run, runOk, temporaryFolder } from './processes.ts'
import type { ChildOptions, Finished } from './processes.ts'
import { cache, cachedFolder, exclusively, folderOfRun } from './shared-folders.ts'

/** The release whose feature levels a new Highwater cluster has: of the tools, and of the brokers unless a check asks for the newest. */
export const kafkaVersion = '4.3.1'
export const newestVersion = '4.4.0'

/** A release whose brokers the harness can run. */
export type Release = typeof kafkaVersion | typeof newestVersion

/** Each class path: its folder in `.cache`, its release, and the profiles of test/apache/pom.xml that fill it. */
const CLASS_PATHS = {
  tools: { name: `kafka-${kafkaVersion}`, release: kafkaVersion, profiles: 'tools' },
  applications: {
    name: `kafka-${kafkaVersion}-applications`,
    release: kafkaVersion,
    profiles: 'tools,applications',
  },
  newest: { name: `kafka-${newestVersion}`, release: newestVersion, profiles: 'newest' },
  streams: {
    name: `kafka-${newestVersion}-streams`,
    release: newestVersion,
    profiles: 'newest,streams',
  },
}

const jarFolder = join(cache, CLASS_PATHS.tools.name)
const CLASS_ARCHIVE = `kafka-${kafkaVersion}-classes`
const logging = join(projectRoot, 'test', 'apache', 'log4j2.properties')

/** What a test starts ends soon, so its start is most of its cost: the cheapest compiler and collector. */
const QUICK_FLAGS = ['-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-XX:-UsePerfData']
/** What generates a load runs long: as Apache Kafka's own scripts start a JVM, with all its compilers. */
const LOAD_FLAGS = ['-Xmx512m', '-XX:+UseG1GC']
/** Apache Kafka's codecs and stores load native code and use `sun.misc.Unsafe`. Without these, Java warns of each on stderr. */
const ACCESS_FLAGS = ['--enable-native-access=ALL-UNNAMED', '--sun-misc-unsafe-memory-access=allow']
export const JAVAC_FLAGS = ['--release=25', '-J-XX:TieredStopAtLevel=1', '-J-XX:+UseSerialGC']
const BROKER_HEAP_MIB = 512
/** For a broker's start or stop. */
const PATIENCE_MS = 240_000

/** The folder with Apache Kafka's jars. The first call in a checkout fills it through Maven (test/apache/pom.xml). */
export function kafkaJars(classPath: keyof typeof CLASS_PATHS = 'tools'): Promise<string> {
  const { name, release, profiles } = CLASS_PATHS[classPath]
  return cachedFolder(name, async (folder) => {
    await copyJars('pom.xml', ['-P', profiles], folder)
    if (!readdirSync(folder).includes(`kafka-clients-${release}.jar`)) {
      throw new Error(`fetch Apache Kafka ${release}: its jars are not among what Maven copied`)
    }
  })
}

/** Lets Maven copy the dependencies of a pom, whose path begins in test/apache. */
export async function copyJars(pom: string, flags: string[], folder: string): Promise<void> {
  const file = join(projectRoot, 'test', 'apache', pom)
  // `validate` checks the versions of Java and Maven.
  const copy = ['validate', 'dependency:copy-dependencies', `-DoutputDirectory=${folder}`]
  // Two runs of Maven must not write to its local repository at once.
  await exclusively(join(cache, 'maven'), () =>
    runOk('mvn', ['-q', '-B', '-f', file, ...flags, ...copy], { timeoutMs: 600_000 }),
  )
}

/**
 * Lets Java archive the classes of the tools' release (class data sharing), once for each checkout.
 * Every later tool and test broker maps them, instead of reading and verifying them.
 */
export async function archiveClasses(): Promise<void> {
  await cachedFolder(CLASS_ARCHIVE, async (folder) => {
    mkdirSync(folder)
    const node = await ApacheNode.create({ 'offsets.topic.num.partitions': '1' })
    const flags = [...QUICK_FLAGS, `-XX:ArchiveClassesAtExit=${join(folder, 'classes.jsa')}`]
    const program = join(projectRoot, 'test', 'apache', 'tools', 'Rehearsal.java')
    await runOk('java', javaArgs(flags, program, [node.configFile, node.bootstrap]))
  })
}

/** The folder with the classes of a source file. Java could run the source, but would compile it at each start. */
export function compiled(source: string, jars: string): Promise<string> {
  return folderOfRun(basename(source), (folder) =>
    runOk('javac', [...JAVAC_FLAGS, '-cp', join(jars, '*'), '-d', folder, source]),
  )
}

function quickFlags(jars = jarFolder): string[] {
  const folder = join(cache, CLASS_ARCHIVE)
  if (jars !== jarFolder || !existsSync(join(folder, 'complete'))) return QUICK_FLAGS
  // Another version of Java ignores the archive, and would say so on stdout.
  return [...QUICK_FLAGS, `-XX:SharedArchiveFile=${join(folder, 'classes.jsa')}`, '-Xlog:disable']
}

export interface JavaOptions extends ChildOptions {
  /** A folder of jars; default: those of the tools. */
  readonly jars?: string
  /** A folder of compiled classes, behind the jars. */
  readonly classes?: string | undefined
}

function javaArgs(
  flags: readonly string[],
  className: string,
  args: readonly string[],
  { jars = jarFolder, classes }: JavaOptions = {},
): string[] {
  const log = [`-Dlog4j2.configurationFile=${logging}`]
  const classPath = [join(jars, '*'), ...(classes === undefined ? [] : [classes])].join(delimiter)
  return [...flags, ...ACCESS_FLAGS, ...log, '-cp', classPath, className, ...args]
}

function toolArgs(className: string, args: readonly string[], options: JavaOptions): string[] {
  return javaArgs(['-Xmx512m', ...quickFlags(options.jars)], className, args, options)
}

/** Runs one of Apache Kafka's tools to its end. */
export async function javaTool(className: string, args: readonly string[]): Promise<Finished> {
  return run('java', toolArgs(className, args, { jars: await kafkaJars() }))
}

/** Runs one of Apache Kafka's tools, which must succeed. */
export async function javaToolOk(
  className: string,
  args: readonly string[],
  options: JavaOptions = {},
): Promise<Finished> {
  if (options.jars === undefined) await kafkaJars()
  return runOk('java', toolArgs(className, args, options), options)
}

/** Runs one of Apache Kafka's load generators, which must succeed. */
export function javaLoadOk(
  className: string,
  args: readonly string[],
  options: ChildOptions = {},
): Promise<Finished> {
  return runOk('java', javaArgs(LOAD_FLAGS, className, args), options)
}

/** Starts a load generator and leaves it running. */
export function startJavaLoad(
  className: string,
  args: readonly string[],
  options: JavaOptions = {},
): Child {
  return new Child('java', javaArgs(LOAD_FLAGS, className, args, options))
}

/** Starts one of Apache Kafka's tools and leaves it running. Its jars must be there: see {@link kafkaJars}. */
export function startJavaTool(
  className: string,
  args: readonly string[],
  options: JavaOptions = {},
): Child {
  return new Child('java', toolArgs(className, args, options), options)
}

/** A cluster id as kafka-storage makes them: 16 random bytes in Base64, not beginning with a dash. */
export function newClusterId(): string {
  return randomBytes(16).toString('base64url').replace(/^-/, 'A')
}

/** One Apache Kafka node, broker and controller in one; it keeps ports and data over restarts. */
export class ApacheNode implements Broker {
  readonly title: string
  readonly bootstrap: string
  readonly logDir: string
  /** its server.properties */
  readonly configFile: string
  /** For measurements: the JVM gets all its compilers. A check ends before the second one pays. */
  runsLong = false
  readonly #jars: string
  #classes: string | undefined
  #child: Child | undefined

  private constructor(
    { bootstrap, logDir, configFile }: Pick<ApacheNode, 'bootstrap' | 'logDir' | 'configFile'>,
    release: Release,
    jars: string,
  ) {
    this.title = `Apache Kafka ${release}`
    this.bootstrap = bootstrap
    this.logDir = logDir
    this.configFile = configFile
    this.#jars = jars
  }

  /**
   * Writes a configuration for free ports and formats the log directory.
   *
   * @param classes a folder of compiled plug-ins
   */
  static async create(
    settings: Settings = {},
    release: Release = kafkaVersion,
    classes?: string,
  ): Promise<ApacheNode> {
    const [port] = await freePorts(1)
    const logDir = join(temporaryFolder('apache'), 'data')
    const node = await ApacheNode.adopt(logDir, `127.0.0.1:${port}`, '1', settings, release)
    node.#classes = classes
    await node.format(newClusterId())
    return node
  }

  /** Writes a configuration for the node with this id, and leaves its log directory as it is. */
  static async adopt(
    logDir: string,
    bootstrap: string,
    nodeId: string,
    settings: Settings = {},
    release: Release = kafkaVersion,
  ): Promise<ApacheNode> {
    const jars = await kafkaJars(release === newestVersion ? 'newest' : 'tools')
    const [controllerPort] = await freePorts(1)
    const configFile = join(temporaryFolder('apache-config'), 'server.properties')
    const all: Settings = {
      'process.roles': 'broker,controller',
      'node.id': nodeId,
      'controller.quorum.voters': `${nodeId}@127.0.0.1:${controllerPort}`,
      'controller.listener.names': 'CONTROLLER',
      listeners: `PLAINTEXT://${bootstrap},CONTROLLER://127.0.0.1:${controllerPort}`,
      'advertised.listeners': `PLAINTEXT://${bootstrap}`,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
      ...singleNodeSettings,
      ...settings,
      'log.dirs': logDir,
    }
    const lines = Object.entries(all).map(([key, value]) => `${key}=${value}\n`)
    writeFileSync(configFile, lines.join(''))
    return new ApacheNode({ bootstrap, logDir, configFile }, release, jars)
  }

  /** Formats the log directory with the kafka-storage of this node's release, which decides the default levels. */
  async format(clusterId: string, flags: readonly string[] = []): Promise<void> {
    const args = ['format', '-t', clusterId, '-c', this.configFile, ...flags]
    await javaToolOk('kafka.tools.StorageTool', args, { jars: this.#jars, classes: this.#classes })
  }

  /** The running process; throws when there is none. */
  get child(): Child {
    if (this.#child === undefined) throw new Error('Apache Kafka node: it was never started')
    return this.#child
  }

  async start(): Promise<void> {
    this.launch()
    await this.ready()
  }

  /** Waits until it serves clients. */
  async ready(): Promise<void> {
    await this.child.waitForOutput(/Kafka Server started/, PATIENCE_MS)
  }

  /** Starts the process without waiting for anything. */
  launch(heapMib = BROKER_HEAP_MIB): void {
    const speed = this.runsLong ? ['-XX:+UseSerialGC'] : quickFlags(this.#jars)
    const flags = [`-Xmx${heapMib}m`, ...speed, '-Dlevel=INFO']
    const args = javaArgs(flags, 'kafka.Kafka', [this.configFile], {
      jars: this.#jars,
      classes: this.#classes,
    })
    this.#child = new Child('java', args)
  }

  async stop(): Promise<void> {
    const ended = await this.child.stop(PATIENCE_MS)
    // A JVM that ends on SIGTERM reports 143 when its shutdown hooks are done.
    if (ended.code !== 143 && ended.code !== 0) {
      throw new Error(`stop Apache Kafka: found exit ${ended.code}; ${this.child.lastWords()}`)
    }
  }

  async kill(): Promise<void> {
    this.child.kill('SIGKILL')
    await this.child.ended
  }
}
