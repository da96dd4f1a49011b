/**
 * Finds private copies of what `_internal/` has, and names the replacement. A line that needs the
 * original, such as one that runs in a browser, follows a comment `// floor-ignore: <reason>`.
 */
import { isPublished, TEST_CODE } from "../_project.ts";
import type { Finding } from "./_words.ts";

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
  [/\b(?:Readable|Duplex)\.toWeb\(\w/, "`toWebStream()` in _internal/web_stream.ts"],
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
  [/\btimingSafeEqual\b/, "_internal/net/secret.ts"],
  [/"sec-fetch-site"|\bfunction isLoopback\(/, "`SiteGuard` in _internal/net/site_guard.ts"],
  [
    /(\w+) instanceof Error \? \1\.message : String|\bfunction messageOf\(error/,
    "`messageOf()` in _internal/message_of.ts",
  ],
  [/\.rename\(`.*\.tmp`/, "`replaceContents()` in _internal/disk/replace_contents.ts"],
  [/(?<![#\w])readArguments\(/, "a table of _internal/cli/commands.ts"],
  [/\bpadEnd\(widths/, "`formatTable()` in _internal/cli/table.ts"],
  [
    /" kmgt"|\(ns\|us\|ms\|s\|m\|h\)|\(ms\|s\|m\|h\b/,
    "`parseDuration()` or `parseSize()` in _internal/cli/units.ts",
  ],
  [/\bparse\b.*"@std\/yaml"/, "`readYaml()` in servers/common/yaml/read.ts"],
  [/0xedb88320/i, "`crc32()` of node:zlib"],
  [/0x82f63b78/i, "the CRC-32C of _internal/bytes/"],
  [/\bclass Queue</, "`Deque` of @std/data-structures"],
  [/\bnew AsyncLocalStorage<[^>]*[sS]pan/, "the active trace of _internal/trace/tracer.ts"],
  [
    /\/\^\\ufeff\/|\bcharCodeAt\(0\) === 0xfeff|"utf-16[lb]e"/i,
    "`decodeText()` in _internal/decode_text.ts",
  ],
  [/\/\[(?=\S*\*)(?=\S*\+)\S+\/\w*, "\\\\\$&"/, "`RegExp.escape()`"],
  [/\b2 \*\* -24\b|\bfunction fromHalf\(/, "`DataView.getFloat16()`"],
  [/\bfunction (?:concat|join)(?:Bytes)?\([^)]*Uint8Array/, "`concat()` of @std/bytes"],
  [/\bfunction format(?:Size|Bytes)\(/, "`format()` of @std/fmt/bytes"],
  [/0123456789ABCDEFGHJKMNPQRSTVWXYZ/, "`ulid()` of @std/ulid"],
  [/\bfunction (?:read|parse|to|write)Csv\(/, "`parse()` or `stringify()` of @std/csv"],
  [/\b0x115f\b|\\u115f/i, "`unicodeWidth()` of @std/cli/unicode-width"],
  [/\b(?:function |#)?sift(?:Up|Down)\(/, "`BinaryHeap` of @std/data-structures"],
];

/** Tests may use real timers and sockets, but share these helpers. */
const TEST_BANS: readonly Ban[] = [
  [
    /\b(?:1_?103_?515_?245\b|1_?664_?525\b|48_?271\b|0x6d2b79f5)/i,
    "`Random` in _internal/random.ts, or _internal/testing/random.ts",
  ],
  [
    /\bfunction (?:until|eventually)[(<](?!world)|\bconst (?:until|eventually) = async \(\w+: \(\)/,
    "`until()` or `eventually()` in _internal/testing/until.ts",
  ],
  [/\bget\("GROUNDWORK_SUITES"\)/, "`SUITES` in _internal/testing/suites.ts"],
  [
    /\bget\("PATH"\).*\.split\(|command -v \$|\bfunction (?:findProgram|isInstalled)\(/,
    "`findProgram()` or `isInstalled()` in _internal/testing/programs.ts",
  ],
];
/** The gate's own tests quote what it bans. */
const EXEMPT_TESTS = /^\.ci\//;

/** The floor itself, programs that use the package as its users do, and code that others run. */
const EXEMPT = /^_internal\/|\/examples\/|^cloud\/(?:console\/browser|parallel\/preload)\//;
const COMMENT = /^\s*(?:\/\/|\/?\*)/;
const IGNORE = /\/\/ floor-ignore: \S/;

function bansOf(path: string): readonly Ban[] {
  if (TEST_CODE.test(path)) return EXEMPT_TESTS.test(path) ? [] : TEST_BANS;
  return isPublished(path) && !EXEMPT.test(path) ? BANS : [];
}

/** Searches the text rather than the syntax tree, since code that a string holds counts too. */
export function findCopies(path: string, source: string): Finding[] {
  const bans = bansOf(path).filter(([pattern]) => pattern.test(source));
  const lines = source.split("\n");
  const findings: Finding[] = [];

  let lineStart = 0;
  for (const [index, line] of lines.entries()) {
    for (const [pattern, replacement] of bans) {
      const match = pattern.exec(line);
      if (match === null || COMMENT.test(line) || IGNORE.test(lines[index - 1] ?? "")) continue;
      const start = lineStart + match.index;
      const message = `instead of \`${match[0]}\` use ${replacement}`;
      findings.push({ range: [start, start + match[0].length], message });
    }
    lineStart += line.length + 1;
  }
  return findings;
}
