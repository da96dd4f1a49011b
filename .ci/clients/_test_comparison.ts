// @ts-nocheck: tests need no type annotations
/**
 * Runs an original client and ours, on each runtime, against equal faulty servers.
 *
 * `GROUNDWORK_BUILD` is the package that Node.js and Bun run. `deno task e2e` sets it.
 */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { fromFileUrl, resolve, toFileUrl } from "@std/path";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { Random } from "../../_internal/random.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { findProgram } from "../../_internal/testing/programs.ts";
import { IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK, setting } from "../../_internal/testing/settings.ts";
import { readConfig, ROOT } from "../_project.ts";
import { findTool } from "../_tools.ts";

const DRIVER = fromFileUrl(new URL("testdata/driver.mjs", import.meta.url));
const EXPORTS = ["git", "servers/broker/client", "servers/etcd/client", "web/telemetry"];
const BUILD = setting("GROUNDWORK_BUILD");
/** Cases mostly wait. A soak counts its cases one by one. */
const LANES = IS_SOAK ? 1 : 10;
/** An original that takes longer has not finished. */
const ORIGINAL_MS = 90_000;

/** The words with which every faulty server explains a refusal. */
export const WORDS = "Ask the operator about ticket 7";

/** Registers a test, which is skipped unless some programs are installed. */
export function testWith(programs, name, fn) {
  const missing = programs.find((program) => findProgram(program) === undefined);
  const reason = missing === undefined ? "" : ` (ignored: ${missing} is not installed)`;
  Deno.test({ name: name + reason, ignore: missing !== undefined, fn });
}

function startDriver(runtime, [program, ...flags], fileOf) {
  const urls = Object.fromEntries(EXPORTS.map((name) => [name, toFileUrl(fileOf(name)).href]));
  const child = spawn(program, [...flags, DRIVER, JSON.stringify(urls)], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const closed = once(child, "close");
  const calls = [];
  createInterface({ input: child.stdout }).on("line", (line) => {
    const { id, outcome } = JSON.parse(line);
    calls[id].resolve(outcome);
  });

  return {
    runtime,
    call(name, input) {
      const call = Promise.withResolvers();
      child.stdin.write(`${JSON.stringify({ id: calls.push(call) - 1, name, input })}\n`);
      const crash = closed.then(() => Promise.reject(new Error(`${runtime} has ended`)));
      return Promise.race([call.promise, crash]);
    },
    async stop() {
      child.stdin.end();
      await closed;
    },
  };
}

async function startDrivers() {
  const deno = [Deno.execPath(), "run", "-A", "--no-check", ...STD_FLAGS];
  const others = BUILD === undefined ? [] : [["Node.js", "node"], ["Bun", await findTool("bun")]];
  const sourceOf = (name) => readConfig().exports[`./${name}`];
  const built = (name) => resolve(ROOT, BUILD, sourceOf(name).replace(/ts$/, "js"));
  return [
    startDriver("Deno", deno, (name) => resolve(ROOT, sourceOf(name))),
    ...others.map(([runtime, program]) => startDriver(runtime, [program], built)),
  ];
}

/** Runs an original's program. Its `value` is what it printed. */
export async function runOriginal(program, args, { input = "", ...options } = {}) {
  const child = spawn(findProgram(program), args, options);
  const timer = setTimeout(() => child.kill("SIGKILL"), ORIGINAL_MS);
  let value = "";
  let message = "";
  child.stdout.on("data", (text) => value += text);
  child.stderr.on("data", (text) => message += text);
  child.stdin.on("error", () => {}).end(input);

  const [code] = await once(child, "close");
  clearTimeout(timer);
  return { isFinished: code === 0, value, message };
}

/** Draws the faults of a case: from none to three, each for one request. */
export function drawFaults(random, drawOne) {
  return Array.from({ length: random.pick([0, 1, 1, 1, 2, 2, 3]) }, drawOne);
}

/** Returns the function that takes the next fault of a step from one server's copy of the list. */
export function faultTaker(faults) {
  const left = [...faults];
  return (step) => {
    const index = left.findIndex((fault) => fault.step === step);
    return index < 0 ? undefined : left.splice(index, 1)[0];
  };
}

/** Returns the cases of some seeds, by name. */
export function casesOf(seeds, draw) {
  return seeds.map((seed) => [`seed ${seed}`, draw(new Random(seed))]);
}

/**
 * Requires that ours finishes wherever the original does, with the same data, and that it shows the
 * server's words wherever the original does.
 *
 * The original must finish a case with `mustFinish`, and ours a case with `isRetriable`.
 *
 * @param run Takes a case, and our driver or nothing for the original. It sets up a server of its
 * own, and returns the outcome with the `data` that is there afterwards.
 */
export async function compare(cases, run) {
  const drivers = await startDrivers();
  const failures = [];
  const counts = { cases: 0, finished: 0 };

  async function check(name, scene) {
    const [original, ...ours] = await Promise.all(
      [undefined, ...drivers].map((driver) => run(scene, driver)),
    );
    counts.cases++;
    if (original.isFinished) counts.finished++;

    for (const [index, { isFinished, message, data, isDoubled, isWrong }] of ours.entries()) {
      try {
        assert(!isWrong, message);
        assert(!isDoubled, "a write was doubled");
        if (scene.mustFinish) assert(original.isFinished, `the original: ${original.message}`);
        if (scene.isRetriable || original.isFinished) assert(isFinished, message);
        if (original.isFinished) assertEquals(data, original.data);
        else if (!isFinished && original.message.includes(WORDS)) {
          assertStringIncludes(message, WORDS);
        }
      } catch (error) {
        const { runtime } = drivers[index];
        failures.push(`${name} on ${runtime}: ${JSON.stringify(scene)}\n  ${error.message}`);
      }
    }
  }

  const waiting = Iterator.from(cases);
  const lanes = await Promise.allSettled(Array.from({ length: LANES }, async () => {
    for (const [name, scene] of waiting) await check(name, scene);
  }));
  await Promise.all(drivers.map((driver) => driver.stop()));

  for (const lane of lanes) if (lane.status === "rejected") throw lane.reason;
  const runtimes = drivers.map(({ runtime }) => runtime).join(", ");
  if (!IS_SHORT_FORM) {
    console.log(`The original finished ${counts.finished} of ${counts.cases} cases (${runtimes})`);
  }
  assert(failures.length === 0, failures.join("\n"));
}
