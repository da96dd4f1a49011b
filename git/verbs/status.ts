/**
 * The status report in its long, short and porcelain formats.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import type { ColumnLayout } from "../text/columns.ts";
import { type Context, die } from "./context.ts";
import { headTree } from "./head_tree.ts";
import { commentCharacter } from "./message.ts";
import {
  collectStatus,
  longStatus,
  renamesSetting,
  type StatusInfo,
  type StatusPaint,
  statusPaint,
  UNMERGED_CODES,
  upstreamOf,
} from "./status_text.ts";
import { showVerbose } from "./_verbose_status.ts";
import { percent } from "../diff/diff_format.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import type { GitIndex } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { quotePath, relativeToPrefix } from "../text/quote.ts";
import { hasRacyEntries, worktreeMode } from "../worktree/status.ts";
import { columnLayout } from "./column_layout.ts";
import { detectRenames } from "../diff/rename.ts";

/** The options of git-status, by their long names. One that is left out follows the settings. */
export interface StatusReportOptions {
  aheadBehind?: boolean | undefined;
  branch?: boolean | undefined;
  findRenames?: ByteString | boolean | undefined;
  ignoreSubmodules?: ByteString | boolean | undefined;
  ignored?: ByteString | boolean | undefined;
  long?: boolean | undefined;
  noRenames?: boolean | undefined;
  null?: boolean | undefined;
  porcelain?: ByteString | boolean | undefined;
  short?: boolean | undefined;
  showStash?: boolean | undefined;
  untrackedFiles?: ByteString | boolean | undefined;
  verbose?: number | undefined;
  column?: readonly (ByteString | boolean)[] | undefined;
}

/** The content and format of a status report. */
export interface StatusSettings {
  format: "long" | "short" | "v1" | "v2";
  branch: boolean;
  untracked: "no" | "normal" | "all";
  ignored: boolean | "matching";
  renames: boolean;
  paths: ByteString[];
  ignoreSubmodules: ByteString | undefined;
  verbose: number;
  aheadBehind: boolean;
  showStash: boolean;
  nul: boolean;
  columns: ColumnLayout | undefined;
}

type Choices<Value> = Readonly<Record<string, Value>>;

const PORCELAIN: Choices<"v1" | "v2"> = { 1: "v1", 2: "v2", true: "v1", v1: "v1", v2: "v2" };
const UNTRACKED: Choices<StatusSettings["untracked"]> = {
  all: "all",
  false: "no",
  no: "no",
  normal: "normal",
  true: "normal",
};
const IGNORED: Choices<StatusSettings["ignored"]> = {
  false: false,
  matching: "matching",
  no: false,
  traditional: true,
  true: true,
};

function choose<Value>(choices: Choices<Value>, word: ByteString | boolean, rule: string): Value {
  return Object.hasOwn(choices, `${word}`) ? choices[`${word}`]! : die(`${rule}, not '${word}'`);
}

function formatOf(options: StatusReportOptions, prefersShort: boolean): StatusSettings["format"] {
  const { long, short, porcelain = false } = options;
  if (long && options.null && !short && !porcelain) die("Cannot combine --long with -z");

  if (long || short) return long ? "long" : "short";
  if (porcelain !== false) return choose(PORCELAIN, porcelain, "--porcelain takes v1 or v2");
  if (options.null) return "v1";
  return prefersShort && (long ?? short) === undefined ? "short" : "long";
}

/** Reads the options that `status` and `commit` share. Only for `status` do settings choose the layout. */
export function statusSettings(
  context: Context,
  options: StatusReportOptions,
  isStatusCommand: boolean,
): StatusSettings {
  const { config } = context;
  const { untrackedFiles = config.get("status.showuntrackedfiles") ?? "normal", noRenames } =
    options;
  const format = formatOf(options, isStatusCommand && config.bool("status.short", false));
  const isForPeople = (format === "long" || format === "short") && !options.null;
  const columns = isStatusCommand && format === "long"
    ? columnLayout(context, "status", options.column)
    : undefined;

  const ignored = choose(
    IGNORED,
    options.ignored ?? false,
    "--ignored takes traditional, matching or no",
  );
  const untracked = untrackedFiles === true
    ? "all"
    : choose(UNTRACKED, untrackedFiles, "The mode for untracked files must be no, normal or all");
  if (ignored === "matching" && untracked === "no") {
    die("Cannot combine --ignored=matching with --untracked-files=no");
  }

  return {
    aheadBehind: options.aheadBehind ?? (!isForPeople || config.bool("status.aheadbehind", true)),
    branch: options.branch ?? (isForPeople && config.bool("status.branch", false)),
    columns: columns?.active ? columns.layout : undefined,
    format,
    ignored,
    ignoreSubmodules: options.ignoreSubmodules === true
      ? "all"
      : options.ignoreSubmodules || undefined,
    nul: options.null === true,
    paths: [],
    renames: noRenames === undefined
      ? options.findRenames !== undefined || renamesSetting(context)
      : !noRenames,
    showStash: options.showStash ?? (format === "long" && config.bool("status.showstash", false)),
    untracked,
    verbose: options.verbose ?? 0,
  };
}

/** Reports the state of some paths, or of all, and refreshes the index. */
export function showStatus(
  context: Context,
  paths: ByteString[] = [],
  options: StatusReportOptions = {},
): void {
  context.demandWorkTree();
  const { repo } = context;
  const settings = { ...statusSettings(context, options, true), paths };
  const index = repo.readIndex();
  const info = statusInfo(context, index, headTree(context), settings);
  if ((index.changed || hasRacyEntries(index)) && context.env.get("GIT_OPTIONAL_LOCKS") !== "0") {
    try {
      repo.writeIndex(index, repo.lockIndex());
    } catch { /* Another process is writing: the refresh can wait. */ }
  }
  printStatus(context, index, info, settings, {});
}

/** Collects what {@linkcode printStatus} shows. */
export function statusInfo(
  context: Context,
  index: GitIndex,
  tree: ObjectId | undefined,
  settings: StatusSettings,
): StatusInfo {
  const { untracked, ignored, paths, renames, ignoreSubmodules } = settings;
  const info = collectStatus(context, index, tree, {
    untracked: ignored && untracked === "no" ? "normal" : untracked,
    ignored,
    paths,
    renames,
    ignoreSubmodules,
  });

  // A file that `add -N` has announced may be a deleted one under a new name.
  if (!renames || !info.unstaged.some(({ status }) => status === "A")) return info;
  const unstaged = detectRenames(context.repo.objects, info.unstaged, {});
  return { ...info, unstaged: unstaged.sort((a, b) => a.new.path < b.new.path ? -1 : 1) };
}

/** Shows the state in any of the formats. */
export function printStatus(
  context: Context,
  index: GitIndex,
  info: StatusInfo,
  settings: StatusSettings,
  commit: { committing?: boolean; amend?: boolean },
): void {
  const { repo, config } = context;
  const { format, branch } = settings;
  const quoteHigh = config.bool("core.quotepath", true);
  const relative = format !== "v1" && config.bool("status.relativepaths", true);
  const shown = (path: ByteString): ByteString => {
    if (settings.nul) return path;
    const text = relative ? relativeToPrefix(path, context.prefix) : path;
    const quoted = quotePath(text, quoteHigh);
    return format === "v2"
      ? quoted
      : quoted.startsWith('"') || !text.includes(" ")
      ? quoted
      : `"${text}"`;
  };
  const end = settings.nul ? "\0" : "\n";
  const paint = format === "long" || format === "short" ? statusPaint(context) : undefined;
  if (format === "long") {
    const { text } = longStatus(context, info, {
      ...commit,
      ...(paint === undefined ? {} : { paint }),
      columns: settings.columns,
      ignoreSubmodules: settings.ignoreSubmodules,
      ...(config.bool("status.displaycommentprefix", false)
        ? { comment: commentCharacter(context) }
        : {}),
      untrackedShown: settings.untracked !== "no",
      ignoredShown: settings.ignored !== false,
      aheadBehind: settings.aheadBehind,
    });
    context.out(text);
    if (settings.showStash) {
      const n = repo.refs.readLog("refs/stash")?.length ?? 0;
      if (n > 0) context.out(`The stash holds ${n} entr${n === 1 ? "y" : "ies"}\n`);
    }
    if (settings.verbose > 0) showVerbose(context, index, settings.verbose, commit.amend ?? false);
    return;
  }
  const color = (slot: string, text: ByteString): ByteString => paint?.(slot, text) ?? text;
  if (format === "v2") context.out(headersV2(context, settings).map((line) => line + end).join(""));
  else if (branch) context.out(`## ${branchSummary(context, settings, color)}${end}`);
  const rows = new Map<
    ByteString,
    { x: string; y: string; staged?: DiffPair; unstaged?: DiffPair }
  >();
  for (const pair of info.staged) {
    rows.set(pair.new.path, { x: pair.status, y: format === "v2" ? "." : " ", staged: pair });
  }
  for (const pair of info.unstaged) {
    const row = rows.get(pair.new.path);
    if (row === undefined) {
      rows.set(pair.new.path, { x: format === "v2" ? "." : " ", y: pair.status, unstaged: pair });
    } else {
      row.y = pair.status;
      row.unstaged = pair;
    }
    const inside = pair.new.submodule;
    if (format === "short" && inside !== undefined && !inside.commits) {
      rows.get(pair.new.path)!.y = inside.modified ? "m" : "?";
    }
  }
  const unmergedPaths = new Map(info.unmerged.map(({ path, stages }) => [path, stages]));
  const paths = [...new Set([...rows.keys(), ...unmergedPaths.keys()])].sort();
  const octal = (mode: number): string => mode.toString(8).padStart(6, "0");
  const zero = repo.algorithm.zero;
  const late: string[] = [];
  for (const path of paths) {
    const stages = unmergedPaths.get(path);
    if (stages !== undefined) {
      if (format === "v2") {
        const entries = index.stages(path);
        const at = (n: number): { mode: number; id: string } =>
          entries.find((entry) => entry.stage === n) ?? { mode: 0, id: zero };
        const onDisk = lstat(repo.worktreePath(path));
        const mode = onDisk === undefined ? 0 : worktreeMode(onDisk, undefined, true);
        late.push(
          `u ${UNMERGED_CODES[stages]} ${submoduleField([mode])} ${octal(at(1).mode)} ${
            octal(at(2).mode)
          } ${octal(at(3).mode)} ${octal(mode)} ${at(1).id} ${at(2).id} ${at(3).id} ${
            shown(path)
          }${end}`,
        );
      } else context.out(`${color("unmerged", UNMERGED_CODES[stages]!)} ${shown(path)}${end}`);
      continue;
    }
    const row = rows.get(path)!;
    const renamed = [row.staged, row.unstaged].find((pair) => /^[RC]$/.test(pair?.status ?? ""));
    if (format !== "v2") {
      const x = row.x === " " ? " " : color("added", row.x);
      const y = row.y === " " ? " " : color("changed", row.y);
      if (renamed) {
        context.out(
          settings.nul
            ? `${x}${y} ${path}\0${renamed.old.path}\0`
            : `${x}${y} ${shown(renamed.old.path)} -> ${shown(path)}\n`,
        );
      } else context.out(`${x}${y} ${shown(path)}${end}`);
      continue;
    }
    const entry = index.get(row.unstaged?.old.path ?? path);
    const headMode = row.staged?.old.mode ?? entry?.mode ?? 0,
      headOid = row.staged === undefined
        ? entry?.id ?? zero
        : row.staged.old.mode === 0
        ? zero
        : row.staged.old.id;
    const indexMode = entry === undefined || entry.intentToAdd ? 0 : entry.mode,
      indexOid = entry === undefined || entry.intentToAdd ? zero : entry.id;
    const workMode = row.unstaged === undefined ? indexMode : row.unstaged.new.mode;
    const sub = submoduleField([headMode, indexMode, workMode], row.unstaged);
    const headModeShown = entry?.intentToAdd ? 0 : headMode,
      headOidShown = entry?.intentToAdd ? zero : headOid;
    if (renamed) {
      const score = percent(renamed.score);
      context.out(
        `2 ${row.x}${row.y} ${sub} ${octal(headMode)} ${octal(indexMode)} ${
          octal(workMode)
        } ${headOid} ${indexOid} ${renamed.status}${score} ${shown(path)}${
          settings.nul ? "\0" : "\t"
        }${shown(renamed.old.path)}${end}`,
      );
    } else {context.out(
        `1 ${row.x}${row.y} ${sub} ${octal(headModeShown)} ${octal(indexMode)} ${
          octal(workMode)
        } ${headOidShown} ${indexOid} ${shown(path)}${end}`,
      );}
  }
  for (const line of late) context.out(line);
  for (const path of info.untracked) {
    context.out(`${format === "v2" ? "?" : color("untracked", "??")} ${shown(path)}${end}`);
  }
  for (const path of info.ignored) {
    context.out(`${format === "v2" ? "!" : color("untracked", "!!")} ${shown(path)}${end}`);
  }
}

/** The `<sub>` field of porcelain v2: `N...`, or `S` and flags for commits, changes and untracked files. */
function submoduleField(modes: readonly number[], unstaged?: DiffPair): string {
  if (!modes.some(isGitlinkMode)) return "N...";
  const { commits, modified, untracked } = unstaged?.new.submodule ?? {};
  return `S${commits ? "C" : "."}${modified ? "M" : "."}${untracked ? "U" : "."}`;
}

/** The header lines of porcelain v2 that have a value. */
function headersV2(context: Context, settings: StatusSettings): ByteString[] {
  const { repo } = context;
  const branch = repo.headBranch()?.replace(/^refs\/heads\//, "");
  const upstream = branch && settings.branch
    ? upstreamOf(context, branch, settings.aheadBehind)
    : undefined;

  const values = {
    "branch.oid": settings.branch && (repo.head() ?? "(initial)"),
    "branch.head": settings.branch && (branch ?? "(detached)"),
    "branch.upstream": upstream?.name,
    "branch.ab": upstream && upstream.relation !== "gone" &&
      `+${upstream.ahead ?? "?"} -${upstream.behind ?? "?"}`,
    "stash": settings.showStash && repo.refs.readLog("refs/stash")?.length,
  };
  return Object.entries(values).flatMap(([name, value]) => value ? `# ${name} ${value}` : []);
}

/** The branch and its upstream, as the short format has them. */
function branchSummary(context: Context, settings: StatusSettings, paint: StatusPaint): ByteString {
  const branch = context.repo.headBranch()?.replace(/^refs\/heads\//, "");
  if (branch === undefined) return paint("nobranch", "HEAD (no branch)");

  const { name, relation, ahead, behind } = upstreamOf(context, branch, settings.aheadBehind) ?? {};
  const notes = [
    ahead && `ahead ${paint("localbranch", `${ahead}`)}`,
    behind && `behind ${paint("remotebranch", `${behind}`)}`,
    ahead === undefined && relation,
  ].filter(Boolean).join(", ");

  return [
    context.repo.head() === undefined ? "No commits yet on " : "",
    paint("localbranch", branch),
    name && `...${paint("remotebranch", name)}`,
    notes && ` [${notes}]`,
  ].join("");
}
