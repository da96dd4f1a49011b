/**
 * Runs compiled test files on Node.js, one after another in this process, and sends each result to
 * `test_node.ts` as a line of JSON. It is copied into the built package, and adds `test()` to the
 * package's private stand-in for `Deno`: no global is changed.
 *
 * Arguments: the file for the results, the deadline of a test in milliseconds, and the test files.
 */
import { appendFileSync } from "node:fs";
import process from "node:process";
import { clearTimeout, setTimeout } from "node:timers";
import { inspect } from "node:util";

const { Deno } = await import(new URL("./_internal/node/deno.js", import.meta.url));

const [resultsPath, deadlineMs, ...files] = process.argv.splice(2);
const filter = process.env.GROUNDWORK_TEST_FILTER ?? "";
/** The file whose quick tests belong to another run. */
const dividedFile = process.env.GROUNDWORK_SHARE_OF;

/** In the name of a test of Deno's own behaviour. */
const DENO_MARK = "(Deno)";
/** The words with which the package refuses what Node.js cannot do. */
const NEEDS_DENO = /[^\n:"]*\bneeds Deno\b[^\n"]*/;
/** A test, and not the package, has used something that Node.js lacks. */
const LACKED_BY_TEST =
  /^(?:TypeError: ((?:Deno|globalThis)\.\w+) is not a function|ReferenceError: (WebSocket|URLPattern|Temporal) is not defined)\n.*(?:_test|\/testdata\/|\/testing\/|\.md\.)/;

let registered = [];
let interrupt;
let isStuck = false;

function definitionOf(args) {
  const fn = args.find((argument) => typeof argument === "function");
  const name = args.find((argument) => typeof argument === "string") ?? fn?.name;
  return { name, fn, ...args.find((argument) => typeof argument === "object") };
}

function report(result) {
  appendFileSync(resultsPath, `${JSON.stringify(result)}\n`);
}

function contextOf(name) {
  return {
    name,
    async step(...args) {
      const step = definitionOf(args);
      if (!step.ignore) await step.fn(contextOf(step.name));
      return !step.ignore;
    },
  };
}

function outcomeOf(error) {
  const detail = inspect(error, { depth: 4 });
  const lacked = LACKED_BY_TEST.exec(detail)?.slice(1).join("") ??
    /No such built-in module: (node:sqlite)/.exec(detail)?.[1];
  const reason = lacked ? `the test uses ${lacked}` : NEEDS_DENO.exec(detail)?.[0].trim();
  return reason ? { outcome: "skipped", detail: reason } : { outcome: "failed", detail };
}

/** Runs `body` until it ends, an error escapes from it, or the deadline passes. */
async function attempt(body) {
  let timer;
  try {
    await new Promise((resolve, reject) => {
      interrupt = reject;
      timer = setTimeout(() => {
        isStuck = true;
        reject(new Error("The deadline has passed"));
      }, Number(deadlineMs));
      (async () => await body())().then(resolve, reject);
    });
    return { outcome: "passed" };
  } catch (error) {
    return outcomeOf(error);
  } finally {
    clearTimeout(timer);
  }
}

/** Git's tests only need some HTTP server, whereas others compare ours with Deno's. */
async function serverFor(file) {
  if (!/^git\/.*_test\.ts$/.test(file)) return undefined;
  const { serve } = await import(new URL("./web/server/mod.js", import.meta.url));
  return ({ hostname, port }, handler) => {
    const server = serve({ hostname, port }, handler);
    return Object.assign(server, { shutdown: () => server.close() });
  };
}

async function runFile(file) {
  registered = [];
  Deno.serve = await serverFor(file);
  report({ started: `${file}: loading` });
  const loaded = await attempt(() => import(`./${file.replace(/\.ts$/, ".js")}`));
  // One line in a shared helper must not hide whole files of tests.
  if (loaded.outcome === "skipped" && file.endsWith("_test.ts") && !/sqlite/i.test(loaded.detail)) {
    loaded.outcome = "failed";
  }
  if (loaded.outcome !== "passed" || !file.endsWith("_test.ts") && registered.length === 0) {
    return report({ file, name: "(the whole file)", ...loaded });
  }
  for (const { name, fn, ignore } of registered) {
    if (name.includes("(e2e)") || !name.includes(filter)) continue;
    if (file === dividedFile && name.includes("(quick)")) continue;
    if (ignore || name.includes(DENO_MARK) || name.includes("(soak)")) {
      report({ file, name, outcome: "skipped", detail: ignore ? "ignored" : "marked" });
      continue;
    }
    report({ started: `${file}: ${name}` });
    report({ file, name, ...await attempt(() => fn(contextOf(name))) });
    // What it has left behind, such as fake timers, would fail the tests after it.
    if (isStuck) process.exit(1);
  }
}

Deno.test = (...args) => void registered.push(definitionOf(args));
process.on("uncaughtException", (error) => interrupt(error));

for (const file of files) {
  await runFile(file);
  report({ finished: file });
}
process.exit(0);
