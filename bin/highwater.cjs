#!/usr/bin/env node
// CommonJS and old syntax on purpose: this file must load on any Node, to say clearly when that Node is too old.
'use strict'
const path = require('path')
const fs = require('fs')

const built = path.join(__dirname, '..', 'dist', 'cli', 'main.js')
const source = path.join(__dirname, '..', 'src', 'app', 'cli', 'main.ts')
const isBuilt = fs.existsSync(built)

function fail(message) {
  console.error(message)
  process.exit(1)
}

// Only the major version counts: Bun and Deno report an earlier Node 26, on which Highwater runs too.
if (parseInt(process.versions.node, 10) < 26) {
  fail(
    'highwater needs Node.js 26.14 or later; this is ' +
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
try {
  require('module').enableCompileCache()
} catch {
  // Bun has no such cache. Only speed is lost.
}
import(require('url').pathToFileURL(isBuilt ? built : source).href).catch(function (error) {
  console.error(error)
  process.exit(1)
})
