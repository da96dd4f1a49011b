import { dirname } from "../../_internal/disk/file_names.ts";
import { requireBuiltIn } from "../../_internal/built_in.ts";
import { checkOptions } from "../../_internal/options.ts";
import { isDeno, runtimePath, whyNoSqlite } from "../../_internal/runtime.ts";
import { systemClock } from "../../_internal/time.ts";
import { IS_BUNDLED } from "../_bundled.ts";
import { GUARDS_READ_ONLY } from "../_options.ts";
import { DatabaseError, type DatabaseErrorCode } from "../errors.ts";

const START_TIMEOUT_MS = 60_000;
const RULES = {
  timeoutMs: "nonNegative",
  maxRows: "nonNegative",
  maxCellLength: "nonNegative",
  readOnly: "boolean",
  types: "boolean",
  signal: "signal",
} as const;

/**
 * The request that {@linkcode runInProcess} sends to its process.
 *
 * @category Drivers
 */
export interface ProcessRequest {
  /** The database's file. */
  readonly path: string;
  /** One statement. */
  readonly text: string;
  /** The most rows that are read. */
  readonly maxRows: number;
  /** The most characters, or bytes, of a cell. */
  readonly maxCellLength: number;
  /** Whether writes are refused. */
  readonly readOnly: boolean;
  /** Whether the result has `types`. */
  readonly types?: boolean;
}

/**
 * The result of a statement.
 *
 * @category Drivers
 */
export interface ProcessAnswer {
  /** The columns' names. */
  readonly columns: readonly string[];
  /** The rows; every cell as text, or null. */
  readonly rows: readonly (readonly (string | null)[])[];
  /** The storage class of each cell, as SQLite's `typeof()` names it; only with the option `types`. */
  readonly types?: readonly (readonly string[])[];
  /** How many rows were changed, or read. */
  readonly changes: number;
  /** Whether there were more rows than `maxRows`. */
  readonly isCut: boolean;
}

/**
 * Options of {@linkcode runInProcess}.
 *
 * @category Drivers
 */
export interface RunInProcessOptions {
  /** How long the statement may run once its process has started, in milliseconds; 5,000 by default. */
  timeoutMs?: number;
  /** The most rows; 1,000 by default. */
  maxRows?: number;
  /** The most characters, or bytes, of a cell; 1,000 by default. */
  maxCellLength?: number;
  /** Refuses writes; `false` by default. */
  readOnly?: boolean;
  /** Also returns the type of each cell; `false` by default. */
  types?: boolean;
  /** Cancels the statement. @default {none} */
  signal?: AbortSignal;
}

/**
 * Runs one statement on a SQLite file in a process of its own, which is killed when its time is up:
 * `node:sqlite` has no other way to end a statement in progress, and ending a worker leaves it running.
 * For statements of unknown cost, such as those that a person types. SQLite may take 256 MiB there.
 * A killed statement leaves the file as it was. Cost: starting a process, about 0.1 s.
 *
 * Needs `--allow-run` for Deno itself, besides `--allow-read`; the process may read and write in the
 * file's folder only. `ATTACH` and `VACUUM`, which reach other files, are refused. It is not available in a bundle.
 *
 * @throws {DatabaseError} What the database reports; with code `aborted` when the time is up.
 *
 * @example
 * ```ts
 * import { assertEquals, assertRejects } from "@std/assert";
 * import { DatabaseError, runInProcess, sqlite } from "@groundwork/std/orm";
 *
 * const folder = await Deno.makeTempDir();
 * const path = `${folder}/a.db`;
 * await using db = sqlite(path);
 * await db.script("CREATE TABLE t (a); INSERT INTO t VALUES (1), (2)");
 * const { columns, rows, isCut } = await runInProcess(path, "SELECT a FROM t", { maxRows: 1 });
 * assertEquals({ columns, rows, isCut }, { columns: ["a"], rows: [["1"]], isCut: true });
 *
 * const endless = "WITH RECURSIVE c (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c) SELECT count(*) FROM c";
 * await assertRejects(() => runInProcess(path, endless, { timeoutMs: 500 }), DatabaseError, "0.5 s");
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @category Drivers
 */
export async function runInProcess(
  path: string,
  text: string,
  options: RunInProcessOptions = {},
): Promise<ProcessAnswer> {
  options = checkOptions("runInProcess()", options, RULES, GUARDS_READ_ONLY);
  if (IS_BUNDLED) {
    throw new DatabaseError(
      "other",
      "Cannot run a statement in a process from a bundle: mark @groundwork/std as external",
    );
  }
  const { timeoutMs = 5_000, maxRows = 1_000, maxCellLength = 1_000, readOnly = false } = options;
  const request: ProcessRequest = {
    path,
    text,
    maxRows,
    maxCellLength,
    readOnly,
    types: options.types ?? false,
  };
  const expiry = new AbortController();
  const timer = expiry.signal;
  const signal = options.signal ? AbortSignal.any([options.signal, timer]) : timer;
  const [program, ...args] = processCommand(dirname(path));
  const child = new Deno.Command(program, {
    args,
    stdin: "piped",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const kill = () => {
    try {
      child.kill("SIGKILL");
    } catch {
      // It has ended by itself.
    }
  };
  signal.addEventListener("abort", kill, { once: true });
  if (signal.aborted) kill();
  let timeout = systemClock.after(START_TIMEOUT_MS, () => expiry.abort());
  const readOutput = async () => {
    let output = "";
    for await (const part of child.stdout.pipeThrough(new TextDecoderStream())) {
      if (output === "") {
        timeout.cancel();
        timeout = systemClock.after(timeoutMs, () => expiry.abort());
      }
      output += part;
    }
    return output;
  };
  try {
    const output = Promise.all([readOutput(), new Response(child.stderr).text(), child.status]);
    try {
      const writer = child.stdin.getWriter();
      await writer.write(new TextEncoder().encode(JSON.stringify(request)));
      await writer.close();
    } catch {
      // It ended before it had read everything: its output says why.
    }
    const [stdout, stderr, { success }] = await output;
    if (!success) throw failure(signal, timer, timeoutMs, stderr);
    const answer = JSON.parse(stdout) as
      | ProcessAnswer
      | { code: DatabaseErrorCode; message: string };
    if ("message" in answer) throw new DatabaseError(answer.code, answer.message, { query: text });
    return answer;
  } finally {
    timeout.cancel();
    signal.removeEventListener("abort", kill);
  }
}

function processCommand(folder: string): [program: string, ...args: string[]] {
  const script = new URL("./_query_process.ts", import.meta.url);
  const problem = whyNoSqlite();
  if (problem !== undefined) throw new DatabaseError("connection", problem);
  if (!isDeno()) {
    const { fileURLToPath } = requireBuiltIn("node:url", "start a process");
    return [runtimePath(), "--no-warnings", fileURLToPath(script)];
  }

  const permissions = ["--no-prompt", `--allow-read=${folder}`, `--allow-write=${folder}`];
  return [
    Deno.execPath(),
    "run",
    "--quiet",
    "--no-config",
    "--no-lock",
    ...permissions,
    script.href,
  ];
}

function failure(
  signal: AbortSignal,
  timer: AbortSignal,
  timeoutMs: number,
  stderr: string,
): DatabaseError {
  if (timer.aborted) {
    return new DatabaseError("aborted", `The statement was given up after ${timeoutMs / 1_000} s`);
  }
  if (signal.aborted) return new DatabaseError("aborted", "The statement was given up");
  const [first = ""] = stderr.trim().split("\n");
  return new DatabaseError("other", `The statement's process failed: ${first}`);
}
