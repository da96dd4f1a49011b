/**
 * The diff options of a command line.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { BreakOptions } from "../diff/break_rewrites.ts";
import type { DirstatOptions } from "../diff/diff_format.ts";
import { FULL_SCORE } from "../diff/tree_diff.ts";
import {
  DiffOutput,
  highlighted,
  movedMode,
  movedWhitespace,
  usage,
} from "../verbs/diff_output.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { optionTable } from "./_option_table.ts";

const DIFF_OPTIONS = optionTable<DiffOutput>({
  "-p -u --patch": (d) => {
    d.patch = true;
    d.noPatch = false;
    d.given = true;
  },
  "-s --no-patch": (d) => {
    d.noPatch = true;
    d.given = true;
  },
  "--raw": (d) => {
    d.raw = true;
    d.given = true;
  },
  "--patch-with-raw": (d) => {
    d.patch = d.raw = true;
    d.given = true;
  },
  "--patch-with-stat": (d) => {
    d.patch = d.stat = true;
    d.given = true;
  },
  "--stat": (d, { inline }) => {
    d.stat = true;
    d.given = true;
    if (inline !== undefined) {
      const [width, nameWidth, count] = inline.split(",");
      d.output.statWidth = Number(width);
      if (nameWidth) d.output.statNameWidth = Number(nameWidth);
      if (count) d.output.statCount = Number(count);
    }
  },
  "--stat-width": (d, { value }) => {
    d.output.statWidth = Number(value());
    d.stat = true;
    d.given = true;
  },
  "--stat-name-width": (d, { value }) => {
    d.output.statNameWidth = Number(value());
    d.stat = true;
    d.given = true;
  },
  "--stat-graph-width": (d, { value }) => {
    d.output.statGraphWidth = Number(value());
    d.stat = true;
    d.given = true;
  },
  "--stat-count": (d, { value }) => {
    d.output.statCount = Number(value());
    d.stat = true;
    d.given = true;
  },
  "--compact-summary": (d) => {
    d.output.compactSummary = true;
    d.stat = true;
    d.given = true;
  },
  "--shortstat": (d) => {
    d.shortstat = true;
    d.given = true;
  },
  "--numstat": (d) => {
    d.numstat = true;
    d.given = true;
  },
  "--summary": (d) => {
    d.summary = true;
    d.given = true;
  },
  "--name-only": (d) => {
    d.nameOnly = true;
    d.given = true;
  },
  "--name-status": (d) => {
    d.nameStatus = true;
    d.given = true;
  },
  "-z": (d) => d.nul = true,
  "-r": (d) => d.recursive = true,
  "-t": (d) => {
    d.recursive = true;
    d.showTrees = true;
  },
  "-w --ignore-all-space": (d) => d.output.ignoreAllSpace = true,
  "-b --ignore-space-change": (d) => d.output.ignoreSpaceChange = true,
  "--ignore-space-at-eol": (d) => d.output.ignoreSpaceAtEol = true,
  "--ignore-cr-at-eol": (d) => d.output.ignoreCrAtEol = true,
  "--ignore-blank-lines": (d) => d.output.ignoreBlankLines = true,
  "--minimal": (d) => d.output.minimal = true,
  "--patience": (d) => d.output.algorithm = "patience",
  "--anchored": (d, { value }) => {
    d.output.algorithm = "patience";
    d.output.anchors = [...d.output.anchors ?? [], value()];
  },
  "--histogram": (d) => d.output.algorithm = "histogram",
  "--diff-algorithm": (d, { value }) => {
    const text = value();
    if (text === "minimal") d.output.minimal = true;
    d.output.algorithm = text === "patience" || text === "histogram" ? text : "myers";
  },
  "--indent-heuristic": (d) => d.output.indentHeuristic = true,
  "--no-indent-heuristic": (d) => d.output.indentHeuristic = false,
  "--output": (_, { cli, value }) => cli.redirect(cli.fileArgument(value())),
  "--remerge-diff": (d) => d.setMerges("remerge", "all"),
  "-U --unified": (d, { inline }) => {
    if (inline && !/^[-+]?\d+$/.test(inline)) usage("The value of --unified must be a number");
    if (inline !== undefined) d.output.context = Number(inline);
    d.patch = true;
    d.given = true;
  },
  "--inter-hunk-context": (d, { value }) => d.output.interHunk = Number(value()),
  "-W --function-context": (d) => d.output.functionContext = true,
  "-a --text": (d) => d.output.text = true,
  // Not an option of Git: it lets a program keep any patch as text.
  "--all-binary": (d) => {
    d.isAllBinary = true;
  },
  "--binary": (d) => {
    d.output.binary = true;
    d.fullIndex = true;
    d.patch = true;
    d.given = true;
  },
  "--full-index": (d) => d.fullIndex = true,
  "--abbrev": (d, { inline }) => d.abbrev = inline === undefined ? -1 : Number(inline),
  "--no-abbrev": (d) => d.abbrev = 0,
  "-R": (d) => d.reverse = true,
  "-D --irreversible-delete": (d) => d.output.irreversibleDelete = true,
  "-M --find-renames": (d, { inline }) => {
    d.findRenames = true;
    if (inline !== undefined) d.renameScore = score(inline, "find-renames");
  },
  "--no-renames": (d) => {
    d.findRenames = false;
    d.copies = false;
  },
  "-C --find-copies": (d, { inline }) => {
    d.findRenames = true;
    d.copies = d.copies !== false ? "harder" : true;
    if (inline !== undefined) d.renameScore = score(inline, "find-copies");
  },
  "--find-copies-harder": (d) => {
    d.findRenames = true;
    d.copies = "harder";
  },
  "-B --break-rewrites": (d, { inline }) => d.rewrites = breakOptions(inline ?? ""),
  "-l": (d, { value }) => d.renameLimit = Number(value()),
  "--exit-code": (d) => d.exitCode = true,
  "--quiet": (d) => d.quiet = d.exitCode = true,
  "--cached --staged": (d) => d.cached = true,
  "-S": (d, { value }) => d.pickaxe = { kind: "S", text: value() },
  "-G": (d, { value }) => d.pickaxe = { kind: "G", text: value() },
  "--pickaxe-regex": (d) => d.pickaxeIsRegex = true,
  "--pickaxe-all": (d) => d.pickaxeKeepsAll = true,
  "--diff-filter": (d, { value }) => {
    const letters = value();
    if (letters !== "") d.filter = (d.filter ?? "") + letters;
    const unknown = /[^ACDMRTUXB*]/i.exec(letters)?.[0];
    if (unknown) {
      usage(`--diff-filter=${letters} contains '${unknown}', which stands for no kind of change`);
    }
  },
  "--relative": (d, { cli, inline }) =>
    d.relative = inline === undefined
      ? cli.prefix
      : inline === "" || inline.endsWith("/")
      ? inline
      : `${inline}/`,
  "--no-relative": (d) => d.relative = "",
  "--src-prefix": (d, { value }) => d.output.oldPrefix = value(),
  "--dst-prefix": (d, { value }) => d.output.newPrefix = value(),
  "--no-prefix": (d) => {
    d.output.oldPrefix = "";
    d.output.newPrefix = "";
  },
  "--default-prefix": (d) => {
    delete d.output.oldPrefix;
    delete d.output.newPrefix;
  },
  "--line-prefix": (d, { value }) => d.linePrefix = value(),
  "-c": (d) => d.setMerges("combined", "all"),
  "--cc": (d) => d.setMerges("dense-combined", "all"),
  "-m": (d, { cli }) => d.setMerges("on", "none", cli),
  "--diff-merges": (d, { cli, value }) => {
    const word = value();
    if (!d.setMerges(word, "merges", cli)) die(`There is no mode '${word}' for --diff-merges`);
  },
  "--no-diff-merges": (d) => d.setMerges("off", "none"),
  "--check": (d) => {
    d.check = true;
    d.given = true;
  },
  "--ext-diff --no-ext-diff": (d, { name }) => d.externalDrivers = name === "--ext-diff",
  "--textconv --no-textconv": (d, { name }) => d.textconv = name === "--textconv",
  "--color-moved": (d, { inline }) =>
    d.moved = inline === undefined ? "default" : movedMode(inline) ??
      usage(`Cannot use --color-moved=${inline}: ${MOVED_HELP}`),
  "--no-color-moved": (d) => d.moved = "no",
  "--color-moved-ws": (d, { value }) => {
    d.movedWhitespace = value();
    movedWhitespace(d.movedWhitespace);
  },
  "--no-color-moved-ws": (d) => d.movedWhitespace = "no",
  "--ws-error-highlight": (d, { value }) => {
    d.highlight = value();
    highlighted(d.highlight) ??
      usage(
        "--ws-error-highlight takes old, new, context, all, default or none, not " +
          `'${d.highlight}'`,
      );
  },
  "--output-indicator-new --output-indicator-old --output-indicator-context": (
    d,
    { name, value },
  ) => {
    const mark = value();
    if (mark.length !== 1) usage(`The value of ${name} must be one character, not '${mark}'`);
    const marks: [string, string, string] = d.output.indicators ?? ["+", "-", " "];
    marks[name.endsWith("new") ? 0 : name.endsWith("old") ? 1 : 2] = mark;
    d.output.indicators = marks;
  },
  "--submodule": (d, { inline }) => {
    const text = inline ?? "log";
    if (text !== "log" && text !== "short" && text !== "diff") {
      usage(`--submodule takes short, log or diff, not '${text}'`);
    }
    d.submodule = text;
  },
  "--skip-to --rotate-to": (d, { name, value }) =>
    d.start = { path: value(), rotates: name === "--rotate-to" },
  "-O": (d, { value }) => d.orderFile = value(),
  "--rename-empty --no-rename-empty": (d, { name }) => d.renameEmpty = name === "--rename-empty",
  "--ita-invisible-in-index": () => {},
  "--ignore-submodules": (d, { inline }) => d.ignoreSubmodules = inline ?? "all",
  "--color": (d, { inline }) => {
    if (inline !== undefined && !/^(always|never|auto)$/.test(inline)) {
      throw new Exit(129, "error: --color takes always, never or auto\n");
    }
    d.color = inline === undefined ? "always" : inline as "always";
  },
  "--no-color": (d) => d.color = "never",
  "--word-diff": (d, { inline }) => {
    if (inline === undefined || inline === "plain") d.wordDiff = "plain";
    else if (inline === "color" || inline === "porcelain" || inline === "none") {
      d.wordDiff = inline;
    } else usage(`--word-diff takes plain, color, porcelain or none, not '${inline}'`);
    if (d.wordDiff === "color") d.color = "always";
  },
  "--color-words": (d, { inline }) => {
    d.wordDiff = "color";
    d.color = "always";
    if (inline !== undefined) d.wordRegex = inline;
  },
  "--word-diff-regex": (d, { value }) => {
    if (d.wordDiff === "none") d.wordDiff = "plain";
    d.wordRegex = value();
  },
  "-I --ignore-matching-lines": (d, { value }) => d.ignoreLines.push(value()),
  "--dirstat --cumulative --dirstat-by-file -X": (d, { cli, name, inline }) => {
    d.dirstat ??= dirstatDefaults(cli);
    d.given = true;
    if (name === "--cumulative") d.dirstat.cumulative = true;
    if (name === "--dirstat-by-file") d.dirstat.mode = "files";
    const { options, unknown } = parseDirstat(inline ?? "", d.dirstat);
    if (unknown !== "") die(`--dirstat takes a way of counting or a percentage, not ${unknown}`);
    d.dirstat = options;
  },
});

function score(text: string, option = "break-rewrites"): number {
  if (text === "") return FULL_SCORE / 2;
  const percentText = /^(\d+(?:\.\d+)?)%$/.exec(text);
  if (percentText !== null) return Math.floor(Number(percentText[1]) * FULL_SCORE / 100);
  if (/^\d*\.\d+$/.test(text)) return Math.floor(Number(text) * FULL_SCORE);
  if (!/^\d+$/.test(text)) usage(`Cannot use this value of ${option}`);
  return Math.min(FULL_SCORE, Math.floor(Number(`0.${text}`) * FULL_SCORE));
}

/** The scores of `-B<break>/<merge>`. */
function breakOptions(text: string): BreakOptions {
  const [first, second] = text.split("/");
  return {
    ...(first ? { minChanged: score(first) } : {}),
    ...(second ? { minRemoved: score(second) } : {}),
  };
}

const MOVED_HELP = "the modes are plain, blocks, zebra, dimmed-zebra, default and no";

function dirstatDefaults(cli: Cli): DirstatOptions {
  const builtIn: DirstatOptions = { mode: "changes", cumulative: false, leastThousandths: 30 };
  const { options, unknown } = parseDirstat(cli.config.get("diff.dirstat") ?? "", builtIn);
  if (unknown !== "") cli.warn(`Ignoring ${unknown} in diff.dirstat`);
  return options;
}

const DIRSTAT_WORD =
  /^(?:(?<percent>\d+)(?:\.(?<tenths>\d)\d*)?|(?<sum>(?:non)?cumulative)|(?<mode>changes|files|lines))$/;

/** Reads the parameters of `--dirstat`. The last word of each kind counts. */
function parseDirstat(
  text: ByteString,
  defaults: DirstatOptions,
): { options: DirstatOptions; unknown: ByteString } {
  const words = text === "" ? [] : text.split(",");
  const parsed = words.map((word) => DIRSTAT_WORD.exec(word)?.groups);
  const last = (kind: string) => parsed.findLast((groups) => groups?.[kind]) ?? {};
  const [{ mode = defaults.mode }, { sum }, { percent, tenths = "0" }] = [
    last("mode"),
    last("sum"),
    last("percent"),
  ];

  return {
    options: {
      mode: mode as DirstatOptions["mode"],
      cumulative: sum ? sum === "cumulative" : defaults.cumulative,
      leastThousandths: percent ? Number(percent + tenths) : defaults.leastThousandths,
    },
    unknown: words.filter((_, i) => !parsed[i]).map((word) => `'${word}'`).join(", "),
  };
}

/** Takes the diff options out of `args`; the others are returned. */
export function parseDiffOptions(
  cli: Cli,
  args: readonly ByteString[],
): { diff: DiffOutput; rest: ByteString[] } {
  const diff = new DiffOutput();
  const rest = DIFF_OPTIONS(cli, diff, args);
  if ([diff.nameOnly, diff.nameStatus, diff.check].filter(Boolean).length > 1) {
    die("Choose only one of --check, --name-only and --name-status");
  }
  diff.normalise();
  return { diff, rest };
}

/** Fails for the options that {@linkcode parseDiffOptions} has left, and that are not the command's. */
export function refuseLeftovers(
  rest: readonly ByteString[],
  own: readonly string[],
): void {
  const end = rest.includes("--") ? rest.indexOf("--") : rest.length;
  for (const word of rest.slice(0, end)) {
    const isLeft = /^-./.test(word) && !own.includes(word);
    if (isLeft) die(`${word} is not supported by this command`);
  }
}
