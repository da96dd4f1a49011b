/** Runs the main example of a page of a release's manual, with given permissions. */
import { homedir } from "node:os";
import { fromFileUrl, join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { pageExamples } from "../../test/page_examples.ts";
import type { Release } from "../programs/releases.ts";

/** An example that waits for something that it may not reach is stopped after this time. */
const TIMEOUT_MS = 120_000;

/** The result of a run. */
export interface Outcome {
  readonly success: boolean;
  readonly output: string;
  /** What the program has asked for, with placeholders for its folders. `null` is a whole kind. */
  readonly requests: readonly { permission: string; value: string | null }[];
}

/** Returns a page's first example that runs, with the page's setup, or else that setup alone. */
export function mainExample(page: string): string | undefined {
  const text = Deno.readTextFileSync(page);
  const lines = text.split("\n");
  const examples = pageExamples(text).filter(({ isRun }) => isRun);
  return (examples.find(({ line }) => !lines[line - 1]!.endsWith("setup")) ?? examples[0])?.source;
}

function readRequests(path: string, folders: Record<string, string>): Outcome["requests"] {
  const lines = Deno.readTextFileSync(path).split("\n").filter((line) => line !== "");
  return lines.map((line) => {
    const { permission, value } = JSON.parse(line);
    const named = value?.startsWith("file:") ? fromFileUrl(value) : value;
    const folder = Object.entries(folders).find(([, path]) => named?.startsWith(path));
    return { permission, value: folder?.[0] ?? value };
  });
}

/**
 * Runs an example in an empty folder. In `flags`, `$WORK` stands for that folder, `$TMP` for the
 * temporary one, `$SOURCE` for the package, and `$HOME` for the user's.
 */
export async function runExample(
  release: Release,
  source: string,
  flags: readonly string[],
): Promise<Outcome> {
  using work = temporaryFolder();
  using temporary = temporaryFolder();
  using own = temporaryFolder();
  const folders = {
    $WORK: work.path,
    $TMP: temporary.path,
    $SOURCE: release.root,
    $HOME: homedir(),
  };
  const program = join(work.path, "main.ts");
  const audit = join(own.path, "audit.jsonl");
  Deno.writeTextFileSync(program, source);
  Deno.writeTextFileSync(audit, "");

  const permissions = flags.map((flag) =>
    flag.replace(/\$[A-Z]+/g, (name) => folders[name as keyof typeof folders])
  );
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      source.includes("Deno.test(") ? "test" : "run",
      ...["--no-check", "--no-prompt", "--unstable-net", ...release.flags, ...permissions],
      program,
    ],
    cwd: work.path,
    env: { NO_COLOR: "1", TMPDIR: temporary.path, DENO_AUDIT_PERMISSIONS: audit },
    stdin: "null",
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).output();

  const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  return { success, output, requests: readRequests(audit, folders) };
}
