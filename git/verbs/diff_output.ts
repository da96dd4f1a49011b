/**
 * Filtering differences and showing them in the forms asked for.
 *
 * @module
 */
import { type ByteString, ByteWriter, toByteString } from "../_bytes.ts";
import { directoriesAbove } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { colorSequence } from "../color.ts";
import { LogColors } from "./colors.ts";
import { type Context, die, Exit } from "./context.ts";
import { countExternal, diffDrivers } from "./diff_drivers.ts";
import { submoduleDiff } from "./submodule_summary.ts";
import { checkWhitespace, ruleForPath } from "./whitespace.ts";
import type { MovedOptions } from "../diff/moved_lines.ts";
import { type BreakOptions, breakRewrites, rejoinHalves } from "../diff/break_rewrites.ts";
import {
  type DiffFormatOptions,
  diffStats,
  type DirstatOptions,
  formatDirstat,
  formatHunks,
  formatNames,
  formatNumStat,
  formatRaw,
  formatShortStat,
  formatStat,
  formatSummary,
  looksBinary,
  PatchWriter,
} from "../diff/diff_format.ts";
import type { LineDiffOptions } from "../diff/line_diff.ts";
import type { DiffColors, WhitespaceHighlight, WordDiffStyle } from "../diff/patch_painter.ts";
import { detectRenames } from "../diff/rename.ts";
import { type DiffPair, fileContent, FULL_SCORE } from "../diff/tree_diff.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { MemoryObjectStore, type ObjectStore } from "../objects/object_store.ts";
import { isFileMode, isGitlinkMode } from "../objects/objects.ts";
import { PosixRegex } from "../posix_regex.ts";
import { quotePath } from "../text/quote.ts";
import { readSubmodules, submoduleSetting } from "../worktree/submodules.ts";
import { matchesGlob } from "../text/glob.ts";

/** How often an expression matches, one match behind the other. */
function countMatches(pattern: PosixRegex, text: ByteString): number {
  let count = 0;
  for (let at = 0; at <= text.length;) {
    const match = pattern.exec(text, at);
    if (match === undefined) break;
    count++;
    at = match.end > match.start ? match.end : match.end + 1;
  }
  return count;
}

/** `-m` alone shows no patches, `--diff-merges` those of merges, and `-c` and the like all. */
type ImpliedPatches = "none" | "merges" | "all";

/** The formats of `--diff-merges`, by all their names (git-log). */
const MERGE_FORMATS: readonly ({ names: string[] } & Pick<DiffOutput, "mergeMode" | "combined">)[] =
  [
    { names: ["off", "none"], mergeMode: "off", combined: "" },
    { names: ["first-parent", "1"], mergeMode: "first", combined: "" },
    { names: ["separate", "on", "m"], mergeMode: "m", combined: "" },
    { names: ["combined", "c"], mergeMode: "", combined: "c" },
    { names: ["dense-combined", "cc"], mergeMode: "", combined: "cc" },
    { names: ["remerge", "r"], mergeMode: "remerge", combined: "" },
  ];

/** How differences are found and shown. */
export class DiffOutput {
  patch = false;
  raw = false;
  stat = false;
  shortstat = false;
  numstat = false;
  summary = false;
  nameOnly = false;
  nameStatus = false;
  noPatch = false;
  /** Any output form was asked for. */
  given = false;
  nul = false;
  recursive = false;
  showTrees = false;
  findRenames: boolean | undefined;
  copies: boolean | "harder" = false;
  rewrites: BreakOptions | undefined;
  renameScore = FULL_SCORE / 2;
  renameLimit: number | undefined;
  abbrev: number | undefined;
  fullIndex = false;
  reverse = false;
  exitCode = false;
  quiet = false;
  cached = false;
  /** Whether every file counts as binary, whatever its attributes say. */
  isAllBinary = false;
  pickaxe: { kind: "S" | "G"; text: ByteString } | undefined;
  pickaxeIsRegex = false;
  pickaxeKeepsAll = false;
  pickaxeIgnoresCase = false;
  filter: string | undefined;
  relative: ByteString | undefined;
  combined: "" | "c" | "cc" = "";
  mergeMode: "" | "m" | "first" | "off" | "remerge" = "";
  ignoreSubmodules: ByteString | undefined;
  root = false;
  stdin = false;
  output: Partial<DiffFormatOptions> = {};
  linePrefix = "";
  check = false;
  dirstat: DirstatOptions | undefined;
  color: "always" | "never" | "auto" | undefined;
  wordDiff: "none" | WordDiffStyle = "none";
  wordRegex: ByteString | undefined;
  moved: "no" | "default" | MovedOptions["mode"] | undefined;
  movedWhitespace: ByteString | undefined;
  highlight: ByteString | undefined;
  externalDrivers: boolean | undefined;
  textconv: boolean | undefined;
  submodule: "short" | "log" | "diff" | undefined;
  orderFile: ByteString | undefined;
  /** The file that comes first. Those before it are left out, or with `rotates` come last. */
  start: { path: ByteString; rotates: boolean } | undefined;
  /** Whether the next file will do if that one is unchanged, as in most commits of a log. */
  mayLackStart = false;
  ignoreLines: ByteString[] = [];
  renameEmpty = true;
  /** The commits that get a patch because of the option for merges; `undefined` without one. */
  impliedPatches: ImpliedPatches | undefined;

  /** Forms that rule the others out. */
  normalise(): void {
    if (this.noPatch || this.nameOnly || this.nameStatus || this.check) {
      this.patch =
        this.raw =
        this.stat =
        this.numstat =
        this.shortstat =
        this.summary =
          false;
      this.dirstat = undefined;
    }
  }

  /** How merges are shown, by the words of `--diff-merges`; `false` for other words. */
  setMerges(word: string, implied: ImpliedPatches, context?: Context): boolean {
    const configured = word === "on" || word === "m"
      ? context?.config.get("log.diffmerges")
      : undefined;
    const format = MERGE_FORMATS.find(({ names }) => names.includes(configured ?? word));
    if (format === undefined) return false;

    this.mergeMode = format.mergeMode;
    this.combined = format.combined;
    this.impliedPatches = format.mergeMode === "off" ? "none" : implied;
    return true;
  }

  /** `--first-parent`: the other parents are left out, unless a format was chosen that needs them. */
  diffsMainlineOnly(): void {
    if (this.impliedPatches === undefined || this.mergeMode === "m") this.mergeMode = "first";
  }

  /** Any form of output (not `-s`). */
  get anyOutput(): boolean {
    return this.given && (this.wantsPatch || this.wantsRaw || this.wantsStatForms ||
      this.nameOnly || this.nameStatus || this.check);
  }
  /** `-p` */
  get wantsPatch(): boolean {
    return this.patch && !this.noPatch;
  }
  /** `--raw` */
  get wantsRaw(): boolean {
    return this.raw;
  }
  /** `--stat` */
  get wantsStat(): boolean {
    return this.stat;
  }
  /** Any statistics. */
  get wantsStatForms(): boolean {
    return this.stat || this.numstat || this.shortstat || this.summary ||
      this.dirstat !== undefined;
  }
  /** Forms that look inside directories. */
  get needsRecursion(): boolean {
    return this.wantsPatch || this.wantsStatForms || this.check || this.pickaxe !== undefined ||
      this.combined !== "";
  }
  /** The same options with statistics only. */
  onlyStats(): DiffOutput {
    return Object.assign(new DiffOutput(), this, {
      patch: false,
      raw: false,
      nameOnly: false,
      nameStatus: false,
      linePrefix: "",
    });
  }

  /** Whether there is a difference: with whitespace or lines ignored only contents can tell. */
  differs(context: Context, pairs: readonly DiffPair[]): boolean {
    const { output } = this;
    const compare = pairs.filter((pair) => pair.status !== "");
    if (
      !(output.ignoreAllSpace || output.ignoreSpaceChange || output.ignoreSpaceAtEol ||
        output.ignoreCrAtEol || this.ignoreLines.length > 0)
    ) return compare.length > 0;
    const out = new ByteWriter();
    const store = storeOf(context);
    const patches = new PatchWriter(store, this.format(context), out);
    return compare.some((pair) => {
      patches.pair(pair);
      patches.finish();
      return out.length > 0;
    });
  }

  /** Whether output has colour. */
  useColor(context: Context): boolean {
    if (this.color === "always") return true;
    if (this.color === "never") return false;
    return context.useColor(context.config.has("color.diff") ? "color.diff" : "color.ui");
  }

  #colors: LogColors | undefined;
  /** The colours of output. */
  colors(context: Context): LogColors {
    return this.#colors ??= new LogColors(context, this.useColor(context));
  }

  /** A colour of a list; "" when it is none. */
  parseColor(text: ByteString): string {
    try {
      return colorSequence(text);
    } catch {
      return "";
    }
  }

  /** `diff.mnemonicPrefix`: prefixes that say what is compared. */
  mnemonicPrefixes(context: Context, before: string, after: string): void {
    if (
      !context.config.bool("diff.mnemonicprefix", false) || this.output.oldPrefix !== undefined ||
      this.output.newPrefix !== undefined
    ) return;
    [this.output.oldPrefix, this.output.newPrefix] = [before, after];
  }

  /** Puts `--line-prefix` in front of lines. */
  prefixLines(text: ByteString): ByteString {
    return this.linePrefix === "" || text === ""
      ? text
      : this.linePrefix + text.replace(/\n(?=[^])/g, `\n${this.linePrefix}`);
  }

  /** Fills in what the configuration says for commands for people. */
  applyConfig(context: Context): void {
    const { config } = context;
    this.#checkMoved(context);
    if (config.bool("diff.relative")) this.relative ??= context.prefix;
    this.orderFile ??= config.get("diff.orderfile");
    this.submodule ??= config.get("diff.submodule") as typeof this.submodule;
    if (this.findRenames === undefined) {
      const setting = config.entry("diff.renames")?.value?.toLowerCase();
      if (setting === "copies" || setting === "copy") {
        this.findRenames = true;
        this.copies = true;
      } else this.findRenames = config.bool("diff.renames", true);
    }
    if (this.output.context === undefined) this.output.context = config.int("diff.context", 3);
    if (config.int("diff.context", 3) < 0) die("diff.context must be zero or more");
    if (this.output.interHunk === undefined) {
      this.output.interHunk = config.int("diff.interhunkcontext", 0);
    }
    if (this.output.algorithm === undefined) {
      const algorithm = config.get("diff.algorithm");
      if (algorithm === "patience" || algorithm === "histogram") this.output.algorithm = algorithm;
      else if (algorithm === "minimal") this.output.minimal = true;
      else if (
        algorithm !== undefined && !/^(myers|default|patience|histogram|minimal)$/i.test(algorithm)
      ) {
        die("diff.algorithm must be myers, minimal, patience or histogram");
      }
    }
    if (this.output.indentHeuristic === undefined) {
      this.output.indentHeuristic = config.bool("diff.indentheuristic", true);
    }
    if (config.bool("diff.noprefix", false) && this.output.oldPrefix === undefined) {
      this.output.oldPrefix = this.output.newPrefix = "";
    }
  }

  /** Detects renames, filters, searches. */
  process(context: Context, pairs: DiffPair[], unchanged: DiffPair[] = []): DiffPair[] {
    let out = pairs.flatMap((pair) => {
      if (!isGitlinkMode(pair.new.mode || pair.old.mode)) return pair;
      const ignore = this.ignoreSubmodules ??
        submoduleSetting(context.repo, readSubmodules(context.repo).get(pair.new.path), "ignore") ??
        context.config.get("diff.ignoresubmodules");
      if (ignore === "all" || (ignore === "dirty" && pair.old.id === pair.new.id)) return [];
      return ignore === "dirty" ? { ...pair, new: { ...pair.new, dirty: false } } : pair;
    });
    if (this.relative !== undefined && this.relative !== "") {
      out = out.filter((pair) =>
        pair.new.path.startsWith(this.relative!) || pair.old.path.startsWith(this.relative!)
      );
    }
    if (this.reverse) {
      out = out.map((pair) => ({
        ...pair,
        old: pair.status === "A" ? { ...pair.new, dirty: false } : pair.new,
        new: pair.old,
        status: pair.status === "A" ? "D" : pair.status === "D" ? "A" : pair.status,
      }));
    }
    const store = context.repo.objects;
    if (this.rewrites !== undefined) out = breakRewrites(store, out, this.rewrites);
    if (this.findRenames) {
      out = detectRenames(store, out, {
        minimumScore: this.renameScore,
        copies: this.copies,
        empty: this.renameEmpty,
        limit: this.renameLimit ?? context.config.int("diff.renamelimit") ?? 1000,
        sources: unchanged,
      });
    }
    if (this.rewrites !== undefined) out = rejoinHalves(out);
    if (this.pickaxe !== undefined) out = this.#search(context, out);
    if (this.orderFile !== undefined) {
      const patterns = [
        ...context.readArgument(this.orderFile).split("\n").filter((line) => /^[^#]/.test(line)),
        "*",
      ];
      const rank = ({ new: { path } }: DiffPair) =>
        patterns.findIndex((pattern) =>
          [path, ...directoriesAbove(path)].some((one) => matchesGlob(pattern, one))
        );
      out.sort((a, b) => rank(a) - rank(b));
    }
    if (this.start !== undefined && out.length > 0) out = this.#fromStart(out);
    if (this.filter !== undefined) {
      const wanted = this.filter;
      const upper = wanted.replace(/[^A-Z]/g, ""),
        lower = wanted.replace(/[^a-z]/g, "").toUpperCase();
      if (wanted.includes("*")) {
        if (!out.some((pair) => upper.includes(pair.status))) out = [];
      } else {out = out.filter((pair) =>
          (upper === "" || upper.includes(pair.status)) && !lower.includes(pair.status)
        );}
    }
    return out;
  }

  /** Applies `--skip-to` or `--rotate-to`. */
  #fromStart(pairs: DiffPair[]): DiffPair[] {
    const { path, rotates } = this.start!;
    const at = pairs.findIndex((pair) =>
      this.mayLackStart ? pair.new.path >= path : pair.new.path === path
    );
    if (at < 0) {
      return this.mayLackStart ? pairs : die(`Cannot start at '${path}': it has no changes`);
    }
    return [...pairs.slice(at), ...rotates ? pairs.slice(0, at) : []];
  }

  /** Keeps the pairs of `-S` or `-G`. */
  #search(context: Context, pairs: DiffPair[]): DiffPair[] {
    const { kind, text } = this.pickaxe!;
    const { pickaxeIsRegex: regex, pickaxeKeepsAll: all } = this;
    const ignoreCase = this.pickaxeIgnoresCase;
    const compile = () => new PosixRegex(text, { extended: true, multiline: true, ignoreCase });
    const test = kind === "G"
      ? this.#editsLineWith(compile())
      : changesCount(regex ? compile() : text, ignoreCase);

    const driverOf = this.textconv ?? this.convertsText ? this.#driversOf(context) : undefined;
    const read = (file: DiffPair["old"]) => {
      const data = fileContent(context.repo.objects, file);
      const convert = isFileMode(file.mode) ? driverOf?.(file.path)?.textconv : undefined;
      return convert?.(file, data) ?? data;
    };
    const isHit = (pair: DiffPair) => pair.status !== "U" && test([read(pair.old), read(pair.new)]);
    const groups = all ? [pairs] : pairs.map((pair) => [pair]);
    return groups.filter((group) => group.some(isHit)).flat();
  }

  #editsLineWith(pattern: PosixRegex): VersionsTest {
    const format = { ...this.output, context: 0 };
    return (versions) =>
      (format.text || !versions.some(looksBinary)) &&
      formatHunks(...versions, format).split("\n").some((line) =>
        /^[+-]/.test(line) && pattern.test(line.slice(1))
      );
  }

  /** Formatting options for the library. */
  format(context: Context): DiffFormatOptions {
    const { config } = context;
    const quoteHigh = config.bool("core.quotepath", true);
    const repository = context.findRepository();
    const colored = this.useColor(context);
    const highlight = this.highlight ?? config.get("diff.wserrorhighlight");
    const defaultWords = config.get("diff.wordregex");
    return {
      ...this.output,
      indentHeuristic: this.output.indentHeuristic ?? config.bool("diff.indentheuristic", true),
      abbrev: (id) =>
        repository === undefined
          ? id.slice(0, this.abbrev !== undefined && this.abbrev > 0 ? this.abbrev : 7)
          : this.abbrev !== undefined && this.abbrev > 0
          ? context.abbrev(id, this.abbrev)
          : context.abbrev(id),
      fullIndex: this.fullIndex || this.abbrev === 0,
      quote: (path) => quotePath(path, quoteHigh),
      nul: this.nul,
      reverse: this.reverse,
      textconv: this.textconv ?? this.convertsText,
      driver: this.isAllBinary ? () => ({ binary: true }) : this.#driversOf(context),
      compression: config.int("core.loosecompression") ?? config.int("core.compression") ?? 1,
      suppressBlankEmpty: config.bool("diff.suppressblankempty", false),
      ...(this.relative === undefined ? {} : { relative: this.relative }),
      ...(this.ignoreLines.length === 0 ? {} : { ignoreLines: this.#ignoreTests() }),
      ...(colored ? { colors: this.#diffColors(context), moved: this.#movedOptions(context) } : {}),
      ...(highlight === undefined ? {} : { highlight: highlighted(highlight) }),
      ...(this.wordDiff === "none" ? {} : { wordDiff: this.wordDiff }),
      ...(this.wordRegex === undefined ? {} : { wordRegex: this.wordRegex }),
      ...(defaultWords === undefined ? {} : { defaultWordRegex: defaultWords }),
      whitespace: (path) => ruleForPath(context, path),
      submodule: this.submodule === "log" || this.submodule === "diff"
        ? (pair) => submoduleDiff(context, pair, this.submodule === "diff")
        : undefined,
    };
  }

  #driversOf(context: Context): NonNullable<DiffFormatOptions["driver"]> {
    return this.#drivers ??= diffDrivers(context, {
      external: this.externalDrivers ?? this.runsPrograms,
    });
  }

  #drivers: DiffFormatOptions["driver"];
  /** Programs of `diff.external` and the like run unless told otherwise. */
  runsPrograms = false;
  /** `diff.<driver>.textconv` runs unless told otherwise. */
  convertsText = false;

  /** Settings of moved lines are looked at even where there is no colour. */
  #checkMoved(context: Context): void {
    const setting = context.config.get("diff.colormovedws");
    try {
      movedWhitespace(setting ?? "no");
    } catch (error) {
      if (error instanceof Exit) {
        die(
          `Cannot use the value of diff.colorMovedWS\n${error.text}`.trimEnd(),
        );
      }
      throw error;
    }
    this.#movedOptions(context);
  }

  #movedOptions(context: Context): MovedOptions | undefined {
    const configured = context.config.entry("diff.colormoved");
    const setting = configured === undefined ? "no" : movedMode(configured.value ?? "true") ??
      die("Cannot use the value of diff.colorMoved");
    const chosen = this.moved ?? setting;
    if (chosen === "no") return undefined;
    const fallback = setting === "no" || setting === "default" ? "zebra" : setting;
    const mode = chosen === "default" ? fallback : chosen;
    return {
      mode,
      ...movedWhitespace(this.movedWhitespace ?? context.config.get("diff.colormovedws") ?? "no"),
    };
  }

  #ignoreTests(): ((line: ByteString) => boolean)[] {
    return this.ignoreLines.map((pattern) => {
      try {
        const expression = new PosixRegex(pattern, { extended: true, multiline: true });
        return (line: ByteString): boolean => expression.test(line);
      } catch {
        throw new Exit(129, `error: '${pattern}' of -I is not a regular expression\n`);
      }
    });
  }

  #diffColors(context: Context): DiffColors {
    const colors = this.colors(context);
    return {
      meta: colors.diff("meta"),
      frag: colors.diff("frag"),
      func: colors.diff("func"),
      old: colors.diff("old"),
      new: colors.diff("new"),
      context: colors.diff("context"),
      whitespace: colors.diff("whitespace"),
      reset: colors.reset,
      ...(["old", "new"] as const).reduce((all, side) => ({
        ...all,
        [`${side}Moved`]: ["", "Alternative", "Dimmed", "AlternativeDimmed"].map((kind) =>
          colors.diff(`${side}Moved${kind}`)
        ),
      }), {}),
    };
  }

  /** Whether `--raw` and its kin show whole ids. */
  rawAbbrev(context: Context, fallbackFull: boolean): (id: ObjectId) => string {
    if (this.abbrev === 0 || (this.abbrev === undefined && fallbackFull)) return (id) => id;
    const width = this.abbrev === undefined || this.abbrev < 0 ? undefined : this.abbrev;
    // Scripts from before abbreviations lost their dots can have them back.
    const dots = context.env.get("GIT_PRINT_SHA1_ELLIPSIS")?.toLowerCase() === "yes" ? "..." : "";
    return (id) => {
      const short = /^0+$/.test(id)
        ? id.slice(0, width ?? (context.findRepository() === undefined ? 7 : context.abbrevLength))
        : context.abbrev(id, width);
      return short.length < id.length ? short + dots : short;
    };
  }

  /** Pairs in all forms asked for. */
  show(
    context: Context,
    pairs: DiffPair[],
    rawFull: boolean,
    options: { patchPreamble?: ByteString; indent?: number } = {},
  ): ByteString {
    const out = new ByteWriter();
    this.write(context, out, pairs, rawFull, options);
    return toByteString(out.view());
  }

  /** Writes pairs in all forms asked for. */
  write(
    context: Context,
    writer: ByteWriter,
    pairs: DiffPair[],
    rawFull: boolean,
    options: { patchPreamble?: ByteString; indent?: number } = {},
  ): void {
    if (pairs.length === 0 || this.noPatch) return;
    const shown = pairs.map((pair) => relativePair(pair, this.relative));
    const format = this.format(context);

    // Without a prefix, a patch of any size goes straight to the writer.
    const out = this.linePrefix === "" ? writer : new ByteWriter();
    const overview = this.#listing(context, shown, format, rawFull) +
      this.#statistics(context, shown, format, options.indent ?? 0);
    out.text(overview);
    if (this.patch) {
      if (overview !== "") out.text(`${this.nul ? "\0" : "\n"}${options.patchPreamble ?? ""}`);
      countExternal(shown.length);
      const patches = new PatchWriter(storeOf(context), format, out);
      for (const pair of shown) patches.pair(pair);
      patches.finish();
    }
    if (out !== writer) writer.text(this.prefixLines(toByteString(out.view())));
  }

  /** The forms that have a record for each file or each problem, and exclude each other. */
  #listing(
    context: Context,
    pairs: DiffPair[],
    format: DiffFormatOptions,
    rawFull: boolean,
  ): ByteString {
    if (this.check) {
      const report = checkWhitespace(context, pairs, format);
      this.problems ||= report !== "";
      return report;
    }
    if (this.nameOnly || this.nameStatus) return formatNames(pairs, this.nameStatus, format);
    if (!this.raw) return "";

    const abbrev = this.rawAbbrev(context, rawFull);
    return formatRaw(storeOf(context), pairs, { ...format, abbrev });
  }

  /** The forms that sum changes up. `indent` columns of each line are taken by a graph. */
  #statistics(
    context: Context,
    pairs: DiffPair[],
    format: DiffFormatOptions,
    indent: number,
  ): ByteString {
    const { dirstat } = this;
    const countsLines = this.numstat || this.stat || this.shortstat || dirstat?.mode === "lines";
    const stats = countsLines ? diffStats(storeOf(context), pairs, format) : [];
    const width = () =>
      format.statWidth || terminalColumns(context) - indent - this.linePrefix.length;

    return [
      this.numstat && formatNumStat(stats, format),
      this.stat && formatStat(stats, { ...format, statWidth: width() }),
      this.shortstat && formatShortStat(stats),
      dirstat && formatDirstat(storeOf(context), pairs, stats, dirstat, format),
      this.summary && formatSummary(pairs, format),
    ].filter(Boolean).join("");
  }

  /** `--check` found something. */
  problems = false;
}

/** Fails as a command does that is used wrongly. */
export function usage(text: ByteString): never {
  throw new Exit(129, `error: ${text}\n`);
}

/** A mode of `--color-moved`; `undefined` for a word that is none. */
export function movedMode(text: ByteString): "no" | "default" | MovedOptions["mode"] | undefined {
  const word = text.toLowerCase();
  if (/^(true|yes|on|1)$/.test(word)) return "default";
  if (/^(false|no|off|0|)$/.test(word)) return "no";
  if (text === "dimmed_zebra") return "dimmed-zebra";
  return ["default", "plain", "blocks", "zebra", "dimmed-zebra"].includes(text)
    ? text as "default"
    : undefined;
}

const INDENTATION_MODE = "allow-indentation-change";
const IGNORING_MODES = new Map<string, keyof LineDiffOptions>([
  ["ignore-all-space", "ignoreAllSpace"],
  ["ignore-space-at-eol", "ignoreSpaceAtEol"],
  ["ignore-space-change", "ignoreSpaceChange"],
]);

/** The modes of `--color-moved-ws`. */
export function movedWhitespace(
  text: ByteString,
): { whitespace: LineDiffOptions; indentation: boolean } {
  const words = text.split(",").map((word) => word.trim());
  const active = new Set(words.slice(words.lastIndexOf("no") + 1));
  const indentation = active.has(INDENTATION_MODE);

  const known = ["no", INDENTATION_MODE, ...IGNORING_MODES.keys()];
  if (!words.every((word) => known.includes(word)) || (indentation && active.size > 1)) {
    usage(
      `The whitespace of moved lines cannot be '${text}'; use no, ${INDENTATION_MODE} alone, ` +
        `or any of ${[...IGNORING_MODES.keys()].join(", ")}`,
    );
  }

  const ignored = [...IGNORING_MODES].filter(([word]) => active.has(word));
  return { whitespace: Object.fromEntries(ignored.map(([, key]) => [key, true])), indentation };
}

/** The lines of `--ws-error-highlight`; `undefined` for a word that is not known. */
export function highlighted(text: ByteString): WhitespaceHighlight | undefined {
  if (!/^((all|context|default|new|none|old),)+$/.test(`${text},`)) return undefined;

  // Only the words after the last `none` count.
  const words = text.replaceAll("default", "none,new").split("none").at(-1)!;
  const has = (kind: string) => words.includes(kind) || words.includes("all");
  return { old: has("old"), new: has("new"), context: has("context") };
}

/** Columns of the terminal, or of what stands for it. */
export function terminalColumns(context: Context): number {
  const columns = Number(context.env.get("COLUMNS"));
  if (columns > 0) return Math.floor(columns);
  try {
    return currentProcess().isTerminal("stdout") ? Deno.consoleSize().columns : 80;
  } catch {
    return 80;
  }
}

/** Outside a repository, all content comes from files. */
function storeOf(context: Context): ObjectStore {
  return context.findRepository()?.objects ?? new MemoryObjectStore();
}

function relativePair(pair: DiffPair, relative: ByteString | undefined): DiffPair {
  if (relative === undefined || relative === "") return pair;
  const cut = (
    path: ByteString,
  ): ByteString => (path.startsWith(relative) ? path.slice(relative.length) : path);
  return {
    ...pair,
    old: { ...pair.old, path: cut(pair.old.path) },
    new: { ...pair.new, path: cut(pair.new.path) },
  };
}

/** A test of the old and the new content of a file. */
type VersionsTest = (versions: [Uint8Array, Uint8Array]) => boolean;

function changesCount(sought: PosixRegex | ByteString, ignoreCase: boolean): VersionsTest {
  const fold = (content: ByteString): ByteString =>
    ignoreCase ? content.replace(/[A-Z]+/g, (letters) => letters.toLowerCase()) : content;
  const count = typeof sought === "string"
    ? (content: ByteString) => fold(content).split(fold(sought)).length - 1
    : (content: ByteString) => countMatches(sought, content);
  return (versions) => new Set(versions.map((data) => count(toByteString(data)))).size > 1;
}
