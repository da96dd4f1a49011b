/** Runs programs of the clone in a child process. */
import { IS_SOAK } from "./settings.ts";

/** The flags with which a child finds `@std` where this process does. */
export const STD_FLAGS: readonly string[] = import.meta.resolve("@std/path").startsWith("file:")
  ? [`--import-map=${import.meta.resolve("../../import_map.json")}`]
  : [`--config=${import.meta.dirname}/../../deno.json`];

/**
 * On a heap that is nearly full, V8's threads mark without a pause, which doubles the cost of a test.
 * Soak tests leave the collector as users have it.
 */
const COLLECTOR_FLAGS = IS_SOAK ? [] : ["--no-incremental-marking", "--single-threaded-gc"];

/** Returns the flags of a Deno process with a heap of `heapMib`. */
export function heapFlags(heapMib: number): string[] {
  return [`--v8-flags=${[`--max-old-space-size=${heapMib}`, ...COLLECTOR_FLAGS].join()}`];
}

/**
 * Runs a program with a heap of `heapMib` and returns what it printed. Its imports are absolute:
 * write them with `import.meta.resolve()`.
 *
 * @param takenMib How much of the heap other data takes, except in soak tests. A program that fills the
 * heap then gets there sooner, and has as much room above the limit of `heapGuard`.
 * @throws {Error} If it fails, as it does at the end of the heap.
 */
export async function runWithHeap(heapMib: number, source: string, takenMib = 0): Promise<string> {
  const otherData = takenMib > 0 && !IS_SOAK
    ? `globalThis.otherData = Array.from({ length: ${takenMib} }, () => Array(2 ** 17).fill(0.5));`
    : "";
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["eval", ...STD_FLAGS, ...heapFlags(heapMib), otherData + source],
    env: { NO_COLOR: "1" },
  }).output();
  const decoder = new TextDecoder();
  if (!success) throw new Error(`The program failed: ${decoder.decode(stderr).slice(0, 2_000)}`);
  return decoder.decode(stdout).trim();
}

/**
 * Starts the running test file again, with only the test of this name.
 *
 * @throws {Error} With the child's output, unless that test passes.
 */
export async function runTestAgain(
  testName: string,
  options: { wrapper?: string[]; flags?: string[]; env: Record<string, string> },
): Promise<void> {
  const [program, ...args] = [
    ...options.wrapper ?? [],
    ...[Deno.execPath(), "test", "-A", "--no-check", ...STD_FLAGS, ...options.flags ?? []],
    ...[`--filter=${testName}`, Deno.mainModule],
  ];
  const env = { ...options.env, NO_COLOR: "1" };
  const { stdout, stderr } = await new Deno.Command(program!, { args, env }).output();
  const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  if (!/^ok \| 1 passed/m.test(output)) throw new Error(output);
}

const SMALL_HEAP = "GROUNDWORK_SMALL_HEAP";

/** Runs a test in a process of its own with a heap of `heapMib`. */
export async function onSmallHeap(
  testName: string,
  heapMib: number,
  run: () => Promise<void>,
): Promise<void> {
  if (Deno.env.get(SMALL_HEAP) !== undefined) return await run();
  await runTestAgain(testName, {
    flags: heapFlags(heapMib),
    env: { [SMALL_HEAP]: "1" },
  });
}
