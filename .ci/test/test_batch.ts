/**
 * The test module that `run_tests.ts` gives to `deno test`. It registers the tests, or the examples,
 * of the files that its arguments name, each under the name `FILE: NAME` and with a deadline.
 *
 * `deno test` would give each file and each example an isolate of its own, and load the modules again
 * for each: half a second for the SQL engine, and more until V8 has optimized it anew.
 *
 * It also divides the tests between `deno task test` and `deno task e2e`. Plain `deno test FILE` runs
 * all of a file's tests.
 */
import { join, toFileUrl } from "@std/path";
import { examplesOf, runExample } from "./_examples.ts";
import { ROOT } from "../_project.ts";
import { definitionOf } from "./definition.ts";
import {
  DENO_MARK,
  E2E_FILE,
  E2E_MARK,
  type Kind,
  NEEDS_DENO_COMMENT,
  QUICK_MARK,
  SOAK_MARK,
} from "./kinds.ts";
import { ProcessTree } from "./_process_tree.ts";
import { ProgressLog } from "./_progress_log.ts";
import { deadlineMsOf, watchSeeds } from "./_seeded.ts";
import { Stopwatch } from "./_stopwatch.ts";
import { isOrdered, type Order } from "./soak/order.ts";

const [kind, scratch, progressPath, ...files] = Deno.args as [Kind, string, string, ...string[]];
const register = Deno.test;
const stopwatch = new Stopwatch(join(scratch, "timings.jsonl"));
const progressLog = new ProgressLog(progressPath);
const order: Order | null = JSON.parse(Deno.readTextFileSync(join(scratch, "order.json")));
const realDeno = Deno.execPath();
const standIn = Deno.env.get("GROUNDWORK_STAND_IN");
const wantsQuick = Deno.env.get("GROUNDWORK_SHARE") === "quick";
const slowFiles = Deno.env.get("GROUNDWORK_SHARE_OF")?.split(",") ?? [];
/** The tests that have begun and not ended. At the end, these are the ones that met their deadline. */
let unfinished = 0;

function urlOf(file: string): string {
  return toFileUrl(join(ROOT, file)).href;
}

function isWanted(file: string, name: string): boolean {
  if (order !== null) return isOrdered(order, file, name);
  if (slowFiles.includes(file) && name.includes(QUICK_MARK) !== wantsQuick) return false;
  if (kind !== "unit" && kind !== "e2e") return true;
  return (E2E_FILE.test(file) || name.includes(E2E_MARK)) === (kind === "e2e");
}

/** Returns the program with which a test starts command lines. */
function executableOf(file: string, name: string): string {
  if (standIn === undefined || !file.endsWith("_test.ts") || name.includes(DENO_MARK)) {
    return realDeno;
  }
  return NEEDS_DENO_COMMENT.test(Deno.readTextFileSync(join(ROOT, file))) ? realDeno : standIn;
}

function useExecutable(path: string): void {
  if (standIn !== undefined) Object.assign(Deno, { execPath: () => path });
}

function add(file: string, { name, fn, ...options }: Deno.TestDefinition): void {
  const executable = executableOf(file, name);
  register({
    timeout: Math.ceil(order?.deadlineMs ?? deadlineMsOf(kind)),
    ...options,
    ...name.includes(SOAK_MARK) && kind !== "soak" && kind !== "file" && { ignore: true },
    name: `${file}: ${name}`,
    async fn(context) {
      if (order?.tests === "list") return;

      // For a test that starts its own file again.
      Object.defineProperty(Deno, "mainModule", { value: urlOf(file) });
      useExecutable(executable);
      using _timing = stopwatch.start(file, name);
      unfinished++;
      await watchSeeds(name, () => fn(context), {
        seconds: order?.seconds,
        replay: order?.replays?.[name],
        onProgress: (progress) => progressLog.write(name, progress),
      }).finally(() => unfinished--);
    },
  });
}

async function addTests(file: string): Promise<void> {
  const test = (...args: unknown[]) => {
    const definition = definitionOf(args);
    if (isWanted(file, definition.name)) add(file, definition);
  };
  const ignore = (...args: unknown[]) => test({ ...definitionOf(args), ignore: true });
  Object.assign(Deno, { test: Object.assign(test, register, { ignore }) });
  useExecutable(executableOf(file, ""));
  using _timing = stopwatch.start(file, "(loading)");
  await import(urlOf(file));
}

function addExamples(file: string): void {
  for (const [line, source] of examplesOf(file)) {
    const path = join(scratch, `${file.replaceAll("/", "_")}.${line}.ts`);
    add(file, {
      name: `the example at line ${line}`,
      fn: (context) => runExample(file, source, path, context),
    });
  }
}

// Not at the deadline itself, since the later tests may share a server. As the first hook, it runs last.
register.afterAll(async () => {
  if (unfinished > 0) await new ProcessTree(Deno.pid).end();
});

for (const file of files) {
  if (file.endsWith("_test.ts")) await addTests(file);
  else addExamples(file);
}
