/** Finds out whether the files of a `deno test` use state that belongs to the process, which they all share. */
import { relative } from "node:path";
import { NATIVE_VARIABLE } from "../parallel/preload/variables.ts";
import type { DenoCall } from "./_deno_calls.ts";
import { readSources } from "./_deno_sources.ts";

interface SharedState {
  /** Matches the source of a file that uses it. */
  readonly use: RegExp;
  /** Must match as well, in any file. */
  readonly given?: RegExp;
  /** The words that follow the file's path in the message. */
  readonly reason: string;
}

/** Matches a write of a variable, given patterns for its name as a property and as an expression. */
function writeOf(property: string, expression: string): string {
  const member = String.raw`\benv(?:\.${property}\b|\[\s*${expression}[^\]]*\])`;
  return [
    String.raw`(?:\benv\s*\.(?:set|delete)|\bstubEnv)\(\s*${expression}`,
    String.raw`${member}\s*(?:\?\?|\|\||\+)?=(?!=)`,
    String.raw`\bdelete\s+[\w.]*${member}`,
  ].join("|");
}

const NATIVE = NATIVE_VARIABLE.source;
const QUOTE = "[\"'`]";
const BULK_WRITE = String.raw`\b(?:assign|defineProperty)\(\s*[\w.]*\benv\b`;
const LOCAL_URL = String.raw`${QUOTE}https?://(?:localhost|127\.0\.0\.1|\[::1\])`;
const NO_PROPERTY = "(?!)";

/** Matches the port of a program's own server, but not that in a database's URL or options. */
const FIXED_PORT = new RegExp(
  [
    `${LOCAL_URL}:[1-9]`,
    String.raw`\b(?:serve|listen)\w*\(\s*(?:\{[^}]*\bport:\s*)?[1-9]`,
    String.raw`\b(?:const|let)\s+(?:port|PORT)\s*=\s*${QUOTE}?[1-9]`,
  ].join("|"),
);

const SHARED_STATE: readonly SharedState[] = [
  { use: /\bchdir\b/, reason: "calls chdir(), and all files share one working folder" },
  { use: /\bumask\s*\(\s*[^\s)]/, reason: "calls umask(), and all files share one mask" },
  {
    use: new RegExp(writeOf(NATIVE, QUOTE + NATIVE + QUOTE)),
    reason: "changes a variable that Deno itself reads, such as TZ or PATH",
  },
  {
    // The name may be an argument of a helper, as in `withEnv({ TZ: "UTC" })`.
    use: new RegExp(String.raw`(?<!(?:get|has)\(|env\[)${QUOTE}${NATIVE}${QUOTE}|\b${NATIVE}:`),
    given: new RegExp(`${writeOf(NO_PROPERTY, "[\\w$]")}|${BULK_WRITE}`),
    reason: "may change a variable that Deno itself reads, such as TZ or PATH",
  },
  {
    // We can replace only the method of `process`, not the module's export.
    use: /\bloadEnvFile\b/,
    given: /(?:\bloadEnvFile\b[\w\s,]*\}|\*\s*as\s+\w+)\s*from\s*["'](?:node:)?process["']/,
    reason: "imports loadEnvFile(), which changes the variables of all files",
  },
  {
    use: /\bnew\s+(?:\w+\.)?Worker\s*\(/,
    given: new RegExp(`${writeOf("\\w+", "")}|${BULK_WRITE}`),
    reason: "starts a Worker, which must see later changes of variables",
  },
  {
    // A path may be undefined or the same for all. Only the server at `DENO_KV_URL` has forks.
    use: /\bopenKv\s*\(\s*\)|^(?![^]*DENO_KV_URL)[^]*\bopenKv\s*\((?!\s*["'`]:memory:)/,
    reason: "calls openKv(), and all files may share that database",
  },
  { use: /\blocalStorage\b/, reason: "uses localStorage, which all files share" },
  { use: /\bcaches\s*\.open\s*\(/, reason: "uses the Cache API, whose data all files share" },
  { use: /\bnew\s+BroadcastChannel\b/, reason: "opens a BroadcastChannel, which all files hear" },
  { use: /\bkill\s*\(\s*(?:Deno|process)\.pid\b/, reason: "sends a signal that all files receive" },
  { use: /\bdlopen\s*\(/, reason: "loads a native library, whose state all files share" },
  {
    use: /\blistenDatagram\s*\(|\bQuicEndpoint\s*\(|["']node:dgram["']/,
    reason: "uses UDP, whose ports all files share",
  },
  {
    use: new RegExp(String.raw`\bimport\s*\(\s*${LOCAL_URL}|${LOCAL_URL}.*\.m?[jt]sx?${QUOTE}`),
    given: /\bimport\s*\(/,
    reason: "imports from a local server, which needs its real port",
  },
  {
    use: /\bDeno\.(?:Command|spawn\w*|run)\s*\(|["']node:child_process["']/,
    given: FIXED_PORT,
    reason: "starts a child process, which may need a fixed port as it is",
  },
  {
    use: /\bcreateHttpClient\s*\([^)]*\bproxy\b/,
    given: FIXED_PORT,
    reason: "uses a proxy, which may need a fixed port as it is",
  },
  {
    // Deno follows the redirect by itself if the first address is not one that we have moved.
    use: new RegExp(String.raw`(?:redirect\(|location${QUOTE}?[:,])\s*${LOCAL_URL}:[1-9$]`, "i"),
    given: FIXED_PORT,
    reason: "redirects to a local server, which may need a fixed port as it is",
  },
];

/**
 * Returns a clause that names a file and its use of shared state, if a call's sources have one.
 *
 * @param env Variables beside those of this process, such as the `PATH` in which to find Deno.
 */
export async function findSharedState(
  call: DenoCall,
  env: Record<string, string>,
): Promise<string | undefined> {
  const sources = await readSources(call, env);
  const find = (pattern: RegExp) => sources.find(({ code }) => pattern.test(code));

  for (const { use, given, reason } of SHARED_STATE) {
    const source = find(use);
    if (source && (!given || find(given))) return `${relative(".", source.path)} ${reason}`;
  }
}
