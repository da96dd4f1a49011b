#!/usr/bin/env node
// The command `groundwork` in an installation from Git, which may not have been built.
const { existsSync } = require("node:fs");
const process = require("node:process");

try {
  if (existsSync(`${__dirname}/../../dist`)) require("../../dist/cloud/_bin.cjs");
  else require("./not_built.cjs");
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
