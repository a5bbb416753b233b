/** The tools and frameworks of the recipes. Their versions are raised by hand. */
import { cpSync, lstatSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { installFromNpm } from '../../harness/install.ts'

export const TOOLS = {
  esbuild: ['esbuild@0.28.2'],
  fastify: ['fastify@5.12.10'],
  nest: [
    '@nestjs/common@12.9.0',
    '@nestjs/core@12.9.0',
    '@nestjs/platform-express@12.9.0',
    'reflect-metadata@0.2.2',
    'rxjs@7.8.2',
  ],
  next: ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1'],
  nft: ['@vercel/nft@1.11.36'],
  nodemon: ['nodemon@3.1.15'],
  pm2: ['pm2@7.1.5'],
  tsx: ['tsx@4.23.18'],
} as const

export type Tool = keyof typeof TOOLS

/** Without these variables, the tools would send telemetry or look for updates. */
export const QUIET_TOOLS = {
  NEXT_TELEMETRY_DISABLED: '1',
  NEXT_IGNORE_INCORRECT_LOCKFILE: '1',
  NO_UPDATE_NOTIFIER: '1',
  PM2_DISABLE_VERSION_CHECK: 'true',
  PM2_DISCRETE_MODE: 'true',
  PM2_NO_INTERACTION: 'true',
  npm_config_update_notifier: 'false',
}

/** Installs it once for each checkout. Returns the folder of its programs. */
export function installTool(tool: Tool): Promise<string> {
  return installFromNpm(TOOLS[tool])
}

/** Adds a tool's packages to a project, as links. Next.js gets a copy, since it follows no link out of the project. */
export async function addTool(tool: Tool, projectFolder: string): Promise<void> {
  const installed = dirname(await installTool(tool))
  for (const name of packagesIn(installed)) {
    const [from, to] = [join(installed, name), join(projectFolder, 'node_modules', name)]
    if (lstatSync(to, { throwIfNoEntry: false }) !== undefined) continue
    mkdirSync(dirname(to), { recursive: true })
    if (tool === 'next') cpSync(from, to, { recursive: true, verbatimSymlinks: true })
    else symlinkSync(from, to)
  }
}

/** With the links in `.bin`. */
function packagesIn(nodeModules: string): string[] {
  return readdirSync(nodeModules).flatMap((name) =>
    name === '.bin' || name.startsWith('@')
      ? readdirSync(join(nodeModules, name)).map((inner) => join(name, inner))
      : [name],
  )
}
