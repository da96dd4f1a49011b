// @ts-nocheck: tests need no type annotations
/** A small project for each test runner that `--parallel` knows. */
import { twoFiles } from "./_test_project.ts";

export const TIMEOUT_MS = 200_000;

export const commonJs = (body) => `const kit = require("../kit.cjs");\n${body}`;
export const esModule = (body) => `import kit from "../kit.cjs";\n${body}`;

/** For each runner: a serial script, and a project whose tests each run `body(name)`. */
export const PROJECTS = {
  vitest: (body, major) => ({
    script: `vitest run --no-file-parallelism`,
    files: {
      "vitest.config.mjs": `export default { test: { globals: true, testTimeout: ${TIMEOUT_MS}, ${
        major < 4
          ? "poolOptions: { forks: { singleFork: true }, threads: { singleThread: true } }"
          : "maxWorkers: 1"
      } } };`,
      ...twoFiles("mjs", (name) => esModule(`test("${name}", async () => { ${body(name)} });`)),
    },
  }),
  jest: (body) => ({
    script: "NODE_OPTIONS=--no-warnings jest --runInBand --detectOpenHandles --no-cache",
    files: {
      "jest.config.js": `module.exports = { transform: {}, testTimeout: ${TIMEOUT_MS} };`,
      ...twoFiles("js", (name) => commonJs(`test("${name}", async () => { ${body(name)} });`)),
    },
  }),
  mocha: (body) => ({
    script: "mocha --timeout 0",
    files: twoFiles(
      "js",
      (name) => commonJs(`describe("${name}", () => it("runs", async () => { ${body(name)} }));`),
    ),
  }),
  ava: (body) => ({
    script: `ava --concurrency 1 --timeout ${TIMEOUT_MS}`,
    files: twoFiles(
      "mjs",
      (name) =>
        esModule(
          `import test from "ava";\ntest("${name}", async (t) => { ${body(name)}; t.pass(); });`,
        ),
    ),
  }),
  node: (body) => ({
    script: "node --test --test-concurrency=1 test/a.test.js test/b.test.js",
    files: twoFiles(
      "js",
      (name) => commonJs(`require("node:test")("${name}", async () => { ${body(name)} });`),
    ),
  }),
};
