/** `highwater context`: manages names for clusters, so that commands need no `--bootstrap`. */

import { existsSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Command } from 'commander'
import { decodeText } from '#foundation/base/text-files'
import { parseBootstrap } from '#client'
import { parseRegistryUrls } from '#client/registry'
import {
  examples,
  note,
  printJson,
  printTable,
  printText,
  tellingFailure,
  withFormat,
} from '../command-kit.ts'
import type { FormatOptions } from '../command-kit.ts'
import { confirmed, withConfirmation } from '../confirm.ts'
import type { ConfirmOptions } from '../confirm.ts'
import { makeDirectory, writeFile } from '../durable-files.ts'
import { UsageError } from '../failure.ts'
import {
  contextFiles,
  formatContexts,
  overruling,
  readContextFile,
  userFilePath,
} from '../profile.ts'
import type { Context } from '../profile.ts'
import { plainJson } from '../text/commented-json.ts'

interface SetOptions extends FormatOptions {
  readonly commandConfig?: string
  readonly schemaRegistry?: string
}

interface Contents {
  current: string | null
  readonly contexts: Map<string, Context>
}

export function register(program: Command): void {
  const context = program
    .command('context')
    .description('Name clusters, so that commands need no --bootstrap')
    .addHelpText(
      'after',
      `\nA file .highwater.json in the project (or above it, up to the repository's root) has the same form and comes first:\n  {"current":"dev","contexts":{"dev":{"bootstrap":"127.0.0.1:9092"}}}\n`,
    )
  withFormat(context.command('list').alias('ls').description('List contexts'))
    .addHelpText('after', examples('highwater context list'))
    .action((options: FormatOptions) => tellingFailure(options, () => list(options)))
  withFormat(
    context
      .command('set')
      .description('Make or change a context in your own file')
      .argument('<name>', 'the name of the context')
      .argument('<servers>', 'bootstrap servers: host:port,host:port'),
  )
    .option(
      '--command-config <file>',
      'Kafka client properties for TLS and SASL; the context stores only the path',
    )
    .option(
      '--schema-registry <url>',
      "the cluster's schema registry; its login goes into that file",
    )
    .addHelpText(
      'after',
      examples(
        'highwater context set prod kafka-1:9092,kafka-2:9092',
        'highwater context set prod kafka-1:9092 --command-config admin.properties',
      ),
    )
    .action((name: string, bootstrap: string, options: SetOptions) =>
      tellingFailure(options, () => set(name, bootstrap, options)),
    )
  withFormat(
    context
      .command('use')
      .description('Choose the context that commands use when none is named')
      .argument('<name>', 'the name of the context'),
  )
    .addHelpText('after', examples('highwater context use prod'))
    .action((name: string, options: FormatOptions) =>
      tellingFailure(options, () => use(name, options)),
    )
  const deletion = withFormat(
    context
      .command('delete')
      .alias('rm')
      .description('Remove a context of your own file')
      .argument('<name>', 'the name of the context'),
  )
  withConfirmation(deletion)
    .addHelpText('after', examples('highwater context delete prod'))
    .action((name: string, options: ConfirmOptions) =>
      tellingFailure(options, () => remove(name, options)),
    )
}

const COMMAND_CONFIG = {
  title: 'command-config',
  cell: (it: Pick<Context, 'commandConfig'>) => it.commandConfig ?? '',
}
const REGISTRY = {
  title: 'schema-registry',
  cell: (it: { schemaRegistry: string | undefined }) => it.schemaRegistry ?? '',
}

async function list({ format }: FormatOptions): Promise<void> {
  const files = contextFiles(process.cwd(), process.env)
  const chooser = files.find((file) => file.current !== null)
  const current = chooser?.current ?? null
  const contexts = files.flatMap(({ path, contexts }) =>
    [...contexts].map(([name, context]) => ({
      name,
      ...context,
      // The file may have been written by hand.
      schemaRegistry: context.schemaRegistry?.replace(/^(\w+:\/\/)?.*@/s, '$1'),
      isCurrent: name === current,
      file: path,
    })),
  )
  if (current && chooser && !contexts.some(({ isCurrent }) => isCurrent)) {
    const isOwn = chooser.path === userFilePath(process.env)
    const remedy = isOwn ? "choose another with 'highwater context use'" : 'correct it in that file'
    note(
      `${chooser.path} makes '${current}' the current context, but there is none of that name, so commands that name no cluster fail. Make it with 'highwater context set', or ${remedy}`,
    )
  }
  if (format === 'json') return printJson({ current, contexts })
  await printTable<(typeof contexts)[number]>(
    [
      { title: 'name', cell: ({ name }) => name },
      { title: 'bootstrap', cell: ({ bootstrap }) => bootstrap },
      { title: 'current', cell: ({ isCurrent }) => (isCurrent ? 'yes' : '') },
      { title: 'file', cell: ({ file }) => file },
      ...(contexts.some(({ commandConfig }) => commandConfig !== undefined)
        ? [COMMAND_CONFIG]
        : []),
      ...(contexts.some(({ schemaRegistry }) => schemaRegistry !== undefined) ? [REGISTRY] : []),
    ],
    contexts,
  )
}

async function set(name: string, bootstrap: string, options: SetOptions): Promise<void> {
  const { format, commandConfig, schemaRegistry } = options
  try {
    parseBootstrap(bootstrap)
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
  if (commandConfig !== undefined && !existsSync(commandConfig))
    throw new UsageError(`Cannot use --command-config ${commandConfig}: there is no such file`)
  if (schemaRegistry !== undefined) checkRegistryUrl(schemaRegistry)
  const context = {
    bootstrap,
    ...(commandConfig !== undefined && { commandConfig: resolve(commandConfig) }),
    ...(schemaRegistry !== undefined && { schemaRegistry }),
  }
  const notes: string[] = []
  await change((contents) => {
    // The file is dropped on purpose: its password must not go to other servers unasked.
    const dropped = commandConfig === undefined && contents.contexts.get(name)?.commandConfig
    if (dropped)
      notes.push(`context '${name}' no longer uses ${dropped}: add --command-config to keep it`)
    if (schemaRegistry === undefined && contents.contexts.get(name)?.schemaRegistry)
      notes.push(`context '${name}' no longer has a registry: add --schema-registry to keep it`)
    if (contents.current === null && contents.contexts.size === 0) {
      contents.current = name
      notes.push(`'${name}' is your first context, so commands now use it when none is named`)
    }
    contents.contexts.set(name, context)
  })
  for (const it of notes) note(it)
  if (format === 'json') printJson({ name, ...context })
  else printText(`Set context '${name}'`)
}

/** A context holds no secret, because `context list` shows it. */
function checkRegistryUrl(urls: string): void {
  if (parseRegistryUrls(urls).every(({ username, password }) => username + password === '')) return
  throw new UsageError(
    'Cannot store a login in a context: put basic.auth.user.info into the file of --command-config',
  )
}

async function use(name: string, { format }: FormatOptions): Promise<void> {
  const files = contextFiles(process.cwd(), process.env)
  const known = files.flatMap(({ contexts }) => [...contexts.keys()])
  if (!known.includes(name)) {
    throw new UsageError(`Cannot use context '${name}': known are ${known.join(', ') || 'none'}`)
  }
  const other = overruling(name, process.env, files)
  if (other !== null) {
    throw new UsageError(
      `Cannot use context '${name}' here: ${other} says otherwise, and comes first. Change it there, or add --context ${name} to a command`,
    )
  }
  await change((contents) => {
    contents.current = name
  })
  if (format === 'json') printJson({ current: name })
  else printText(`Using context '${name}'`)
}

async function remove(name: string, options: ConfirmOptions): Promise<void> {
  const path = userFilePath(process.env)
  const context = existsSync(path) ? readContextFile(path).contexts.get(name) : undefined
  if (context === undefined)
    throw new UsageError(`Cannot delete context '${name}': it is not in ${path}`)
  const lines = [`Would delete context '${name}' (${context.bootstrap}) from ${path}`]
  if (!(await confirmed(options, () => ({ question: `Delete context '${name}'?`, lines })))) return
  await change((contents) => {
    contents.contexts.delete(name)
    if (contents.current === name) contents.current = null
  })
  if (options.format === 'json') printJson({ name, deleted: true })
  else printText(`Deleted context '${name}'`)
}

/** Edits the user's own file. A project's file is under version control and is edited by hand. */
async function change(edit: (contents: Contents) => void): Promise<void> {
  const path = userFilePath(process.env)
  const known = existsSync(path) ? readContextFile(path) : null
  const contents = { current: known?.current ?? null, contexts: new Map(known?.contexts) }
  edit(contents)
  await makeDirectory(dirname(path))
  const before = known === null ? undefined : decodeText(readFileSync(path))
  if (
    before !== undefined &&
    plainJson(before).replaceAll(/[\s,]/g, '') !== before.replaceAll(/[\s,]/g, '')
  )
    throw new UsageError(`Cannot change ${path} without losing its comments: edit it by hand`)
  // In place, because the file may be a link or a mount of its own.
  await writeFile(path, formatContexts(contents, before))
}
