/**
 * Fails on private copies of what `_internal/` has, and names the replacement. A line that needs the
 * original, such as one that runs in a browser, follows a comment `// floor-ignore: <reason>`.
 */
import { listPublished, ROOT } from "./_project.ts";

type Ban = [pattern: RegExp, replacement: string];

const BANS: readonly Ban[] = [
  [
    /(?<![.#\w])set(?:Timeout|Interval)\(/,
    "`after()` or `every()` of a clock, or `sleep()`, in _internal/time.ts",
  ],
  [/(?<![.#\w])setImmediate\(/, "`immediate()` in _internal/time.ts"],
  [/\bqueueMicrotask\(|\bprocess\.nextTick\(/, "`microtask()` in _internal/time.ts"],
  [/\bDate\.now\b|\bnew Date\(\)|\bperformance\.now\b/, "a clock of _internal/time.ts"],
  [/\bAbortSignal\.timeout\(/, "`timeoutSignal()` in _internal/time.ts"],
  [/\bDeno\.unrefTimer\(/, "`Timer.unref()` in _internal/time.ts"],
  [/\b(?:delay|deadline|retry)\b.*"@std\/async"/, "`sleep()` or `deadline()` in _internal/time.ts"],
  [
    /\b2 \*\* (?:Math\.min\()?[\w.#]*(?:attempt|failure|retri)|Ms \* 2, /i,
    "`backoffMs()` in _internal/backoff.ts",
  ],
  [
    /\bfunction check(?:Options|Names)\b|\b(?:unknown|no) option "\$\{/i,
    "`checkOptions()` in _internal/options.ts",
  ],
  [/\bnew Function\(/, "`compileFunction()` in _internal/generated_code.ts"],
  [/\bgetHeapStatistics\(/, "_internal/memory.ts"],
  [
    /\bDeno\.(?:listen|listenTls|serve)\(|\bcreate(?:Secure)?Server\(/,
    "`listen()` in _internal/net/",
  ],
  [
    /\bDeno\.(?:connect|connectTls|startTls)\(|\b(?:net|tls)\.connect\(/,
    "`dial()` in _internal/net/",
  ],
  [/\.(?:tryLock|tryLockSync|lockSync)\(/, "`lockFile()` in _internal/disk/lock_file.ts"],
  [/0x82f63b78/i, "the CRC-32C of _internal/bytes/"],
  [/\bclass Queue</, "`Deque` of @std/data-structures"],
  [/\bnew AsyncLocalStorage<[^>]*[sS]pan/, "the active trace of _internal/trace/tracer.ts"],
];

/** The floor itself, programs that use the package as its users do, and the console, whose pages
 * hold scripts for the browser. */
const EXEMPT =
  /^_internal\/|\/examples\/|^cloud\/(?:console\/|services\/\w+\/(?:page|_assets|_view|_profiler)\.ts)/;
const COMMENT = /^\s*(?:\/\/|\/?\*)/;
const IGNORE = /\/\/ floor-ignore: \S/;

/** Returns a line for each private copy in a file. */
export function findCopies(path: string, source: string): string[] {
  if (EXEMPT.test(path)) return [];
  const lines = source.split("\n");
  return lines.flatMap((line, index) =>
    COMMENT.test(line) || IGNORE.test(lines[index - 1] ?? "") ? [] : BANS
      .filter(([pattern]) => pattern.test(line))
      .map(([pattern, use]) =>
        `${path}:${index + 1}: instead of \`${pattern.exec(line)![0]}\` use ${use}`
      )
  );
}

if (import.meta.main) {
  const problems = listPublished().filter((path) => path.endsWith(".ts"))
    .flatMap((path) => findCopies(path, Deno.readTextFileSync(`${ROOT}/${path}`)));
  for (const problem of problems) console.error(problem);
  Deno.exit(problems.length === 0 ? 0 : 1);
}
