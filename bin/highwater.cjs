#!/usr/bin/env node
// CommonJS and old syntax on purpose: this file must load on any Node, to say clearly when that Node is too old.
'use strict'
const path = require('path')
const fs = require('fs')

const built = path.join(__dirname, '..', 'dist', 'cli', 'main.js')
const source = path.join(__dirname, '..', 'src', 'cli', 'main.ts')
const isBuilt = fs.existsSync(built)

function fail(message) {
  console.error(message)
  process.exit(1)
}

// The sources are TypeScript, which Node runs by itself since 22.18; what is built runs on an older one.
const needed = isBuilt ? [20, 19] : [22, 18]
const version = process.versions.node.split('.').map(Number)
if (version[0] < needed[0] || (version[0] === needed[0] && version[1] < needed[1])) {
  fail(
    'highwater needs Node.js ' +
      needed.join('.') +
      ' or later; this is ' +
      process.version +
      '. Get it from https://nodejs.org/ or your package manager.',
  )
}
if (!isBuilt && !fs.existsSync(source)) {
  fail(
    'Cannot start highwater: found no ' +
      built +
      '. It was installed from git without its scripts: allow them, or install a released version.',
  )
}
// Older versions of Node create the thread pool while they load the first ES module: see src/io/node/process/threads.ts.
if (process.argv[2] === 'start' && process.env.UV_THREADPOOL_SIZE === undefined) {
  process.env.UV_THREADPOOL_SIZE = '16'
}
try {
  require('module').enableCompileCache()
} catch {
  // Only speed is lost.
}
import(require('url').pathToFileURL(isBuilt ? built : source).href).catch(function (error) {
  console.error(error)
  process.exit(1)
})
