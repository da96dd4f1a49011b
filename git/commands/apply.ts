/**
 * `git apply`.
 *
 * @module
 */
import { type ByteString, decodeText, fromByteString, toByteString } from "../_bytes.ts";
import {
  directoriesAbove,
  directoryName,
  lstat,
  makeDirectories,
  nativePath,
  readFileIfAny,
  temporaryDirectory,
  writeAll,
  writeFile,
} from "../_files.ts";
import { applyHunks, PatchConflict } from "../diff/apply_hunks.ts";
import {
  applyBinary,
  type FilePatch,
  parsePatches,
  type PatchHunk,
  recountHunks,
  reversePatch,
} from "../diff/apply_patch.ts";
import { type FileStat, formatNumStat, formatStat, formatSummary } from "../diff/diff_format.ts";
import { mergeFile } from "../diff/merge_file.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import { fixWhitespace, whitespaceErrors, type WhitespaceRule } from "../diff/whitespace.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { type GitIndex, makeEntry, statDataOf } from "../index_file.ts";
import type { LockFile } from "../lock_file.ts";
import { hashObject, type ObjectId, SHA1 } from "../objects/hash_algorithm.ts";
import { readBlob } from "../objects/object_store.ts";
import { canonicalMode, isGitlinkMode } from "../objects/objects.ts";
import { Repository } from "../repository.ts";
import { ensureSafePath } from "../safe_path.ts";
import { readWorktreeFile, WorktreeComparer, writeIndexTree } from "../status.ts";
import { intendedEntry } from "../verbs/add_path.ts";
import { DiffOutput } from "../verbs/diff_output.ts";
import { ruleForPath } from "../verbs/whitespace.ts";
import { conflictStyle } from "../verbs/merging/merge_settings.ts";
import { die, Exit } from "../verbs/context.ts";
import { wildmatch } from "../wildmatch.ts";
import { removeWorktreeFile, switchTree } from "../worktree.ts";
import { smudgeContent } from "../worktree_content.ts";
import { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";

interface Result {
  patch: FilePatch;
  /** Content after; `undefined` for a deleted file. */
  data: Uint8Array | undefined;
  mode: number;
  rejected: PatchHunk[];
  /** Stages of a three-way merge that conflicted. */
  stages?: [ObjectId | undefined, ObjectId, ObjectId];
}

class Apply {
  readonly cli: Cli;
  readonly o: Options;
  readonly cached: boolean;
  readonly useIndex: boolean;
  readonly threeway: boolean;
  index: GitIndex | undefined;
  /** The state of a path after the earlier patches of the same input. */
  readonly made = new Map<ByteString, { data: Uint8Array; mode: number } | undefined>();

  /** The paths that a patch of the current input removes, so that another may take their names. */
  readonly leaving = new Set<ByteString>();
  /** Held from the first change of the index until the last input is done. */
  lock: LockFile | undefined;

  constructor(cli: Cli, o: Options) {
    this.cli = cli;
    this.o = o;
    this.threeway = o.flag("3way");
    this.cached = o.flag("cached");
    this.useIndex = o.flag("index") || this.cached || this.threeway;
    if (this.useIndex) this.index = cli.repo.readIndex();
  }

  /** The path in the worktree of a name in a patch. */
  path(name: ByteString): ByteString {
    const directory = this.o.text("directory");
    const inner = directory === undefined ? name : `${directory.replace(/\/+$/, "")}/${name}`;
    return inner;
  }

  #file(path: ByteString): ByteString {
    const repository = this.cli.findRepository();
    return repository?.paths.workTree === undefined
      ? `${this.cli.startDirectory}/${path}`
      : repository.worktreePath(path);
  }

  /** Content and mode before the patch. */
  read(path: ByteString, name: ByteString, asItWas = false): { data: Uint8Array; mode: number } {
    const { cli } = this;
    if (this.made.has(path) && !asItWas) {
      const known = this.made.get(path);
      if (known === undefined) {
        throw new Exit(1, `error: Cannot patch ${name}: an earlier patch renamed or deleted it\n`);
      }
      return known;
    }
    const entry = this.index?.get(path);
    if (this.useIndex) {
      if (entry === undefined) {
        throw new Exit(1, `error: Cannot patch ${name}: it is not tracked\n`);
      }
      if (isGitlinkMode(entry.mode)) {
        return { data: fromByteString(`Subproject commit ${entry.id}\n`), mode: entry.mode };
      }
      if (!this.cached) {
        const state = new WorktreeComparer(cli.repo, this.index!).state(entry);
        if (state === "deleted") {
          // A file that is only missing is brought back from the index.
          this.write(path, readBlob(cli.repo.objects, entry.id), entry.mode);
        } else if (state !== "clean") {
          throw new Exit(1, `error: Cannot patch ${name}: it has unstaged changes\n`);
        }
      }
      return { data: readBlob(cli.repo.objects, entry.id), mode: entry.mode };
    }
    const file = this.#file(path);
    const info = lstat(file);
    if (info === undefined || info.isDirectory) {
      throw new Exit(1, `error: Cannot patch ${name}: the file is missing\n`);
    }
    const mode = info.isSymlink ? 0o120000 : canonicalMode(0o100000 | (info.mode ?? 0o644));
    const repository = cli.findRepository();
    const data = repository?.paths.workTree === undefined
      ? info.isSymlink ? fromByteString(Deno.readLinkSync(nativePath(file))) : readFileIfAny(file)!
      : readWorktreeFile(repository, path, mode);
    return { data, mode };
  }

  exists(path: ByteString): "index" | "worktree" | undefined {
    if (this.made.has(path)) return this.made.get(path) === undefined ? undefined : "index";
    if (this.leaving.has(path)) return undefined;
    const entry = this.index?.get(path);
    if (entry !== undefined && !(entry.intentToAdd && this.cached)) return "index";
    if (this.cached) return undefined;
    const info = lstat(this.#file(path));
    return info !== undefined && !info.isDirectory ? "worktree" : undefined;
  }

  write(path: ByteString, data: Uint8Array, mode: number): void {
    const file = this.#file(path);
    ensureSafePath(path, mode);
    this.#refuseLinks(path);
    if (isGitlinkMode(mode)) return makeDirectories(file);
    makeDirectories(directoryName(file));
    if (lstat(file) !== undefined) Deno.removeSync(nativePath(file));
    if (mode === 0o120000) {
      Deno.symlinkSync(decodeText(toByteString(data)), nativePath(file));
      return;
    }
    const repository = this.cli.findRepository();
    const content = repository?.paths.workTree === undefined
      ? data
      : smudgeContent(repository, path, data);
    // Unlike `writeFile()`, this leaves the mode to the umask.
    using handle = Deno.openSync(nativePath(file), {
      write: true,
      createNew: true,
      mode: (mode & 0o111) !== 0 ? 0o777 : 0o666,
    });
    writeAll(handle, content);
  }

  /** Fails, before anything is written, if a file stays where a result needs a directory. */
  refuseFilesInTheWay(): void {
    for (const [path, result] of this.made) {
      const above = result &&
        directoriesAbove(path).find((one) =>
          !this.made.has(one) && lstat(this.#file(one))?.isDirectory === false
        );
      if (above !== undefined) {
        throw new Exit(
          128,
          `error: Cannot write '${path}': '${above}' is a file, where a folder is needed\n`,
        );
      }
    }
  }

  /** Nothing is written through a symbolic link. */
  #refuseLinks(path: ByteString): void {
    for (let slash = path.indexOf("/"); slash >= 0; slash = path.indexOf("/", slash + 1)) {
      const above = path.slice(0, slash);
      if (this.made.get(above)?.mode === 0o120000 || lstat(this.#file(above))?.isSymlink) {
        throw new Exit(
          1,
          `error: Cannot patch '${path}': its path leads through a symbolic link\n`,
        );
      }
    }
  }

  /** Tries one patch; nothing is written. */
  attempt(patch: FilePatch): Result {
    const { cli, o } = this;
    const oldPath = patch.oldName === undefined ? undefined : this.path(patch.oldName);
    const newPath = patch.newName === undefined ? undefined : this.path(patch.newName);
    const name = oldPath ?? newPath!;
    for (const path of [oldPath, newPath]) {
      if (path === undefined) continue;
      try {
        ensureSafePath(path);
      } catch {
        throw new Exit(
          128,
          `error: Cannot patch '${path}': a repository may not contain this path\n`,
        );
      }
      this.#refuseLinks(path);
    }
    const creates = newPath !== undefined && newPath !== oldPath;
    if (creates) {
      const there = this.exists(newPath);
      const ok = there === undefined || (patch.isNew && o.flag("allow-overlap"));
      if (!ok && !(this.threeway && patch.isNew)) {
        throw new Exit(
          1,
          `error: ${newPath}: already exists in ${
            there === "index" ? "the index" : "working directory"
          }\n`,
        );
      }
    }
    const before = oldPath === undefined
      ? { data: new Uint8Array(0), mode: patch.newMode ?? 0o100644 }
      : this.read(oldPath, oldPath, patch.isRename || patch.isCopy);
    if (oldPath !== undefined && patch.oldMode !== undefined && before.mode !== patch.oldMode) {
      if ((before.mode & 0o170000) !== (patch.oldMode & 0o170000)) {
        throw new Exit(
          1,
          `error: Cannot patch ${oldPath}: the patch is for another kind of file\n`,
        );
      }
      cli.warn(
        `The mode of ${oldPath} is ${before.mode.toString(8)}, but the patch was made for ` +
          `${patch.oldMode.toString(8)}`,
      );
    }
    const mode = patch.newMode ?? (oldPath === undefined ? 0o100644 : before.mode);
    const rejected: PatchHunk[] = [];
    let data: Uint8Array;
    if (this.threeway && patch.binary === undefined) {
      const merged = this.#threeway(patch, before.data, newPath ?? name, mode);
      if (merged !== undefined) return merged;
    }
    if (patch.binary !== undefined) data = this.#binary(patch, before.data, name);
    else {
      try {
        data = applyHunks(before.data, patch.hunks, {
          ...(o.text("C") === undefined ? {} : { context: Number(o.text("C")) }),
          ignoreSpace: o.flag("ignore-whitespace") || o.flag("ignore-space-change"),
          unidiffZero: o.flag("unidiff-zero"),
          anchored: true,
          ...(o.flag("reject") ? { rejected } : {}),
          offset: (hunk, found, by) => {
            if (o.count("verbose") > 0 || o.flag("reject")) {
              const number = patch.hunks.indexOf(hunk) + 1;
              cli.err(
                `Applied hunk ${number} at line ${found}, ${by} ` +
                  `line${Math.abs(by) === 1 ? "" : "s"} from its stated place\n`,
              );
            }
          },
        });
      } catch (error) {
        if (!(error instanceof PatchConflict)) throw error;
        throw new Exit(
          1,
          `error: ${name}:${error.line}: patch does not apply, because the file has other ` +
            "lines there\n",
        );
      }
    }
    if (patch.isDelete && data.length > 0 && rejected.length === 0) {
      throw new Exit(
        1,
        "error: The patch deletes a file, but does not account for all of its lines\n",
      );
    }
    return { patch, data: newPath === undefined ? undefined : data, mode, rejected };
  }

  /** A binary patch has no context, so the IDs of its `index` line vouch for both sides. */
  #binary({ binary, oldId, newId }: FilePatch, before: Uint8Array, name: ByteString): Uint8Array {
    const repository = this.cli.findRepository();
    const algorithm = repository?.algorithm ?? SHA1;
    const matches = (data: Uint8Array, id: ByteString): boolean =>
      id === algorithm.zero ? data.length === 0 : id === hashObject(algorithm, "blob", data);
    const refusal = (why: string) =>
      new Exit(1, `error: ${name}: patch does not apply, because ${why}\n`);
    const incomplete = "it is binary and lacks full IDs; make it with --binary";

    if ([oldId, newId].some((id) => id.length !== algorithm.hexSize)) throw refusal(incomplete);
    if (!matches(before, oldId)) {
      throw refusal(`it was made for other content than ${hashObject(algorithm, "blob", before)}`);
    }

    const sources = [
      () => new Uint8Array(0),
      () => typeof binary === "object" ? applyBinary(before, binary.forward) : undefined,
      () => repository?.objects.read(newId)?.data,
    ];
    for (const source of sources) {
      const data = unlessFailing(source);
      if (data !== undefined && matches(data, newId)) return data;
    }
    throw refusal(binary === "unknown" ? incomplete : `its binary data does not give ${newId}`);
  }

  /** Merges with the blob that the patch was made from, when it is here. */
  #threeway(
    patch: FilePatch,
    ours: Uint8Array,
    path: ByteString,
    mode: number,
  ): Result | undefined {
    const { cli } = this;
    const { repo } = cli;
    if (patch.isDelete) return undefined;
    const zero = /^0+$/;
    let base: Uint8Array, baseId: ObjectId | undefined;
    if (patch.isNew || zero.test(patch.oldId)) {
      if (!patch.isNew) return undefined;
      const there = this.exists(path);
      if (there === undefined) return undefined;
      base = new Uint8Array(0);
      ours = this.read(path, path).data;
    } else {
      const found = patch.oldId === "" ? [] : repo.objects.withPrefix(patch.oldId, 2);
      if (found.length !== 1) {
        cli.err(
          "error: Cannot merge: the version that the patch was made for is missing here\n" +
            "Trying the patch without a merge\n",
        );
        return undefined;
      }
      baseId = found[0]!;
      base = readBlob(repo.objects, baseId);
    }
    let theirs: Uint8Array;
    try {
      theirs = applyHunks(base, patch.hunks);
    } catch (error) {
      if (!(error instanceof PatchConflict)) throw error;
      cli.err("Trying the patch without a merge\n");
      return undefined;
    }
    const result = mergeFile(base, ours, theirs, {
      labels: { ours: "ours", base: "base", theirs: "theirs" },
      style: conflictStyle(cli),
    });
    if (result.conflicts === 0) {
      cli.err(`Merged the patch into '${path}'\n`);
      return { patch, data: result.data, mode, rejected: [] };
    }
    cli.err(`Merged the patch into '${path}', which now has conflicts\n`);
    return {
      patch,
      data: result.data,
      mode,
      rejected: [],
      stages: [
        baseId,
        repo.objects.write("blob", ours),
        repo.objects.write("blob", theirs),
      ],
    };
  }
}

function formatHunk(hunk: PatchHunk): ByteString {
  const range = (start: number, count: number): string =>
    count === 1 ? `${start}` : `${start},${count}`;
  const ranges = `-${range(hunk.oldStart, hunk.oldCount)} +${range(hunk.newStart, hunk.newCount)}`;
  let out = `@@ ${ranges} @@${hunk.section ?? ""}\n`;
  const lastOld = hunk.lines.findLastIndex((line) => line[0] !== "+");
  const lastNew = hunk.lines.findLastIndex((line) => line[0] !== "-");
  hunk.lines.forEach((line, i) => {
    out += `${line}\n`;
    if ((hunk.oldNoEnd && i === lastOld) || (hunk.newNoEnd && i === lastNew)) {
      out += "\\ No newline at end of file\n";
    }
  });
  return out;
}

/** Statistics of patches, in the form that the formatters of `diff` take. */
function statsOf(cli: Cli, patches: readonly FilePatch[]): FileStat[] {
  const zero = cli.findRepository()?.algorithm.zero ?? "0".repeat(40);
  return patches.map((patch) => {
    let added = 0, deleted = 0;
    for (const hunk of patch.hunks) {
      for (const line of hunk.lines) {
        if (line[0] === "+") added++;
        else if (line[0] === "-") deleted++;
      }
    }
    const oldPath = patch.oldName ?? patch.newName!, newPath = patch.newName ?? patch.oldName!;
    const pair: DiffPair = {
      old: {
        path: oldPath,
        mode: patch.isNew ? 0 : patch.oldMode ?? 0o100644,
        id: zero,
        idKnown: false,
      },
      new: {
        path: newPath,
        mode: patch.isDelete ? 0 : patch.newMode ?? patch.oldMode ?? 0o100644,
        id: zero,
        idKnown: false,
      },
      status: patch.isNew
        ? "A"
        : patch.isDelete
        ? "D"
        : patch.isRename
        ? "R"
        : patch.isCopy
        ? "C"
        : "M",
      score: Math.round(patch.score * 600),
    };
    return { pair, added, deleted, binary: patch.binary !== undefined, unmerged: false };
  });
}

/** A hunk without the blank lines that it adds at its end. */
function withoutBlankEnd(hunk: PatchHunk): PatchHunk {
  if (hunk.newNoEnd) return hunk;
  const end = hunk.lines.findLastIndex((line) => !/^\+[ \t\r]*$/.test(line)) + 1;
  const dropped = hunk.lines.length - end;
  return { ...hunk, lines: hunk.lines.slice(0, end), newCount: hunk.newCount - dropped };
}

function warnWhitespace(
  cli: Cli,
  name: ByteString,
  text: ByteString,
  patches: readonly FilePatch[],
  mode: string,
): number {
  if (mode === "nowarn") return 0;
  const rulesOfHunks = patches.flatMap((patch) => {
    const rule = ruleOfPatch(cli, patch);
    return patch.hunks.map(() => rule);
  });
  let count = 0;
  let hunk = 0;
  let rule: WhitespaceRule | undefined;
  text.split("\n").forEach((line, i) => {
    if (line.startsWith("@@ -")) rule = rulesOfHunks[hunk++];
    else if (line.startsWith("diff --git") || line.startsWith("--- ")) rule = undefined;
    if (rule === undefined || !line.startsWith("+")) return;
    const body = line.slice(1);
    const what = whitespaceErrors(body, rule);
    if (what === "") return;
    count++;
    if (count <= 5) cli.err(`${name}:${i + 1}: ${what}.\n${body}\n`);
  });
  if (count === 0) return 0;
  if (count > 5) {
    cli.warn(`Not showing ${count - 5} more whitespace error${count - 5 === 1 ? "" : "s"}`);
  }
  const lines = `${count} line${count === 1 ? "" : "s"}`;
  if (mode.startsWith("error")) {
    throw new Exit(
      128,
      `error: Nothing was applied, because of whitespace errors in ${lines}\n`,
    );
  }
  if (mode !== "fix" && mode !== "strip") {
    cli.warn(`The patch has whitespace errors in ${lines}`);
  }
  return count;
}

const USAGE = "git apply [options] [PATCH...]";
const OPTIONS: OptionSpecs = [
  { names: ["exclude"], kind: "list" },
  { names: ["include"], kind: "list" },
  { names: ["p"], kind: "value" },
  { names: ["no-add"], unread: "refused" },
  { names: ["stat"] },
  { names: ["numstat"] },
  { names: ["summary"] },
  { names: ["check"] },
  { names: ["index"] },
  { names: ["N", "intent-to-add"] },
  { names: ["cached"] },
  { names: ["unsafe-paths"], unread: "ignored" },
  { names: ["apply"] },
  { names: ["3", "3way"] },
  { names: ["build-fake-ancestor"], kind: "value", unread: "refused" },
  { names: ["z"] },
  { names: ["C"], kind: "value" },
  { names: ["whitespace"], kind: "value" },
  { names: ["ignore-space-change"] },
  { names: ["ignore-whitespace"] },
  { names: ["R", "reverse"] },
  { names: ["unidiff-zero"] },
  { names: ["reject"] },
  { names: ["allow-overlap"] },
  { names: ["v", "verbose"], kind: "count" },
  { names: ["q", "quiet"] },
  { names: ["inaccurate-eof"], unread: "refused" },
  { names: ["recount"] },
  { names: ["directory"], kind: "value" },
  { names: ["allow-empty"] },
];

/** `git apply` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  cli.findRepository();
  const inputs = (o.rest.length === 0 ? ["-"] : o.rest).map((name) => ({
    name: name === "-" ? "<stdin>" : name,
    text: cli.readArgument(name),
  }));
  return applyInputs(cli, o, inputs, cli.prefix);
}

/** Applies a patch from the top of the worktree, with options of `git apply`. */
export function applyText(
  cli: Cli,
  text: ByteString,
  args: readonly ByteString[],
  name = "<stdin>",
): number {
  try {
    return applyInputs(cli, parseOptions(cli, args, OPTIONS, USAGE), [{ name, text }], "");
  } catch (error) {
    if (!(error instanceof Exit)) throw error;
    cli.err(error.text);
    return error.code;
  }
}

function applyInputs(
  cli: Cli,
  o: Options,
  inputs: readonly { name: ByteString; text: ByteString }[],
  prefix: ByteString,
): number {
  const repository = cli.findRepository();
  if (o.flag("reject") && o.flag("3way")) {
    die("Cannot combine --reject with --3way");
  }
  if ((o.flag("index") || o.flag("cached") || o.flag("3way")) && repository === undefined) {
    die(
      `Cannot use ${o.flag("cached") ? "--cached" : o.flag("index") ? "--index" : "--3way"} ` +
        "here: it needs a repository",
    );
  }
  const mode = o.text("whitespace") ?? cli.config.get("apply.whitespace") ?? "warn";
  if (!["warn", "nowarn", "error", "error-all", "fix", "strip"].includes(mode)) {
    throw new Exit(
      o.given("whitespace") ? 129 : 128,
      `error: Unknown action '${mode}' for --whitespace; use nowarn, warn, fix, error or ` +
        "error-all\n",
    );
  }

  const reports = o.lastOf("stat", "numstat", "summary", "check") !== undefined;
  const writes = !reports || o.flag("apply");
  const checks = writes || o.flag("check");
  const state = new Apply(cli, o);
  let code = 0;
  try {
    // Each input is applied as a whole or not at all, and stays applied when a later one fails.
    for (const { name, text } of inputs) {
      const patches = readPatches(o, text, prefix);
      if (checks) {
        patches.forEach(refuseGarbage);
        warnWhitespace(cli, name, text, patches, mode);
      }
      if (mode === "fix" || mode === "strip") fixAddedLines(cli, o, patches);

      const outcome = checks ? applyPatches(state, patches, !writes) : "applied";
      if (outcome === "failed") return 1;
      if (outcome === "conflicts") code = 1;
      else report(cli, o, patches);
    }
    if (state.lock !== undefined) cli.repo.writeIndex(state.index!, state.lock);
    return code;
  } finally {
    state.lock?.rollback();
  }
}

/** The patches of one input that the options choose, with the paths that they apply to. */
function readPatches(o: Options, text: ByteString, prefix: ByteString): FilePatch[] {
  const strip = o.text("p") === undefined ? undefined : Number(o.text("p"));
  let parsed: FilePatch[];
  try {
    parsed = parsePatches(o.flag("recount") ? recountHunks(text) : text, { strip });
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Exit(128, `error: ${error.message}\n`);
  }
  if (parsed.length === 0 && !o.flag("allow-empty")) {
    throw new Exit(128, "error: The input contains no patch; pass --allow-empty to accept that\n");
  }

  const rules = o.order.filter(([key, value]) =>
    (key === "include" || key === "exclude") && typeof value === "string"
  );
  const isChosen = (path: ByteString): boolean => {
    const rule = rules.find(([, pattern]) => wildmatch(String(pattern), path, { pathname: false }));
    return rule === undefined ? !rules.some(([key]) => key === "include") : rule[0] === "include";
  };
  // In a subdirectory, Git's own patches name paths from the top, and others from there.
  const fromTop = /^diff --git /m.test(text);
  return (o.flag("reverse") ? parsed.reverse().map(reversePatch) : parsed).filter((patch) => {
    const path = patch.newName ?? patch.oldName!;
    if (fromTop) return path.startsWith(prefix) && isChosen(path);
    patch.oldName &&= prefix + patch.oldName;
    patch.newName &&= prefix + patch.newName;
    return isChosen(path);
  });
}

/** Fails for a header that says something about a file, and is followed by no change. */
function refuseGarbage(patch: FilePatch): void {
  const { oldMode, newMode } = patch;
  const changesMode = oldMode !== undefined && newMode !== undefined && oldMode !== newMode;
  const changesName = patch.isNew || patch.isDelete || patch.isRename || patch.isCopy;
  const changesContent = patch.hunks.length > 0 || patch.binary !== undefined;
  const isBare = oldMode === undefined && newMode === undefined && patch.oldId === "";
  if (changesMode || changesName || changesContent || isBare) return;
  throw new Exit(128, `error: The patch at line ${patch.line} has a header but no changes\n`);
}

/** The rule of white space for the lines that a patch adds. */
function ruleOfPatch(cli: Cli, patch: FilePatch): WhitespaceRule {
  const rule = ruleForPath(cli, patch.newName ?? patch.oldName!);
  // A file that already has CRLF keeps it in its new lines.
  rule.crAtEol ||= patch.hunks.some(({ lines }) =>
    lines.some((line) => !line.startsWith("+") && line.endsWith("\r"))
  );
  return rule;
}

/** `--whitespace=fix` */
function fixAddedLines(cli: Cli, o: Options, patches: readonly FilePatch[]): void {
  for (const patch of patches) {
    const rule = ruleOfPatch(cli, patch);
    patch.hunks = patch.hunks.map((hunk) => ({
      ...hunk,
      lines: hunk.lines.map((line) =>
        line.startsWith("+") ? `+${fixWhitespace(line.slice(1), rule)}` : line
      ),
    }));
    // Without context lines, nothing tells whether a hunk is at the end of its file.
    const last = patch.hunks.at(-1);
    if (last !== undefined && rule.blankAtEof && !o.flag("unidiff-zero")) {
      patch.hunks = patch.hunks.with(-1, withoutBlankEnd(last));
    }
  }
}

/** `--stat`, `--numstat` and `--summary` */
function report(cli: Cli, o: Options, patches: readonly FilePatch[]): void {
  const format = new DiffOutput().format(cli);
  const stats = statsOf(cli, patches);
  if (o.flag("stat")) cli.out(formatStat(stats, format));
  if (o.flag("numstat")) {
    const named = stats.map((one) => ({
      ...one,
      pair: { ...one.pair, status: "M", old: { ...one.pair.old, path: one.pair.new.path } },
    }));
    cli.out(formatNumStat(named, { ...format, nul: o.flag("z") }));
  }
  if (o.flag("summary")) cli.out(formatSummary(stats.map((one) => one.pair), format));
}

function applyPatches(
  state: Apply,
  patches: readonly FilePatch[],
  checkOnly: boolean,
): "applied" | "conflicts" | "failed" {
  const { cli, o } = state;
  // A check writes nothing, so the next input needs to see what this one would have made.
  if (!checkOnly) state.made.clear();
  state.leaving.clear();
  for (const { oldName, isDelete, isRename } of patches) {
    if (oldName !== undefined && (isDelete || isRename)) state.leaving.add(state.path(oldName));
  }

  const results: Result[] = [];
  let failed = false;
  const talk = o.count("verbose") > 0 || o.flag("reject");
  for (const patch of patches) {
    const name = patch.newName ?? patch.oldName!;
    if (talk) {
      cli.err(
        patch.isRename && patch.oldName !== patch.newName
          ? `Testing the patch that renames ${patch.oldName} to ${patch.newName}\n`
          : `Testing the patch for ${name}\n`,
      );
    }
    try {
      const result = state.attempt(patch);
      for (const hunk of result.rejected) {
        cli.err(
          `error: Cannot find these lines at ${patch.oldName ?? name}:${hunk.oldStart}:\n` +
            `${
              hunk.lines.filter((line) => line[0] !== "+").map((line) => `${line.slice(1)}\n`).join(
                "",
              )
            }\n`,
        );
      }
      results.push(result);
      if (patch.oldName !== undefined && (patch.isDelete || patch.isRename)) {
        state.made.set(state.path(patch.oldName), undefined);
      }
      if (patch.newName !== undefined && result.data !== undefined) {
        state.made.set(state.path(patch.newName), { data: result.data, mode: result.mode });
      }
    } catch (error) {
      if (!(error instanceof Exit) || error.code === 128) throw error;
      if (!o.flag("quiet")) cli.err(error.text);
      failed = true;
    }
  }
  if (failed && (checkOnly || !o.flag("reject"))) return "failed";
  if (checkOnly) return "applied";
  if (!state.cached) state.refuseFilesInTheWay();
  const { index } = state;
  if (index !== undefined) state.lock ??= cli.repo.lockIndex();
  // Removals come first, to free their names.
  for (const { patch } of results) {
    if (patch.oldName === undefined || !(patch.isDelete || patch.isRename)) continue;
    const path = state.path(patch.oldName);
    index?.remove(path);
    if (!state.cached) {
      const repository = cli.findRepository();
      if (repository?.paths.workTree !== undefined) removeWorktreeFile(repository, path);
      else Deno.removeSync(nativePath(`${cli.startDirectory}/${path}`));
    }
  }
  for (const result of results) {
    const { patch, data, mode } = result;
    if (patch.newName === undefined || data === undefined) {
      if (talk) cli.err(`Patched ${patch.oldName}\n`);
      continue;
    }
    const path = state.path(patch.newName);
    if (!state.cached) state.write(path, data, mode);
    if (index !== undefined) {
      if (result.stages !== undefined) {
        index.remove(path);
        result.stages.forEach((id, i) => {
          if (id !== undefined) {
            index.add(makeEntry(path, mode, id, i + 1), { keepDirectoryConflicts: true });
          }
        });
      } else {
        const id = isGitlinkMode(mode)
          ? /^Subproject commit ([0-9a-f]{40,64})/.exec(toByteString(data))?.[1] ??
            die(`Cannot patch the submodule ${path}: the patch names no commit`)
          : cli.repo.objects.write("blob", data);
        const info = state.cached ? undefined : lstat(cli.repo.worktreePath(path));
        index.add({
          ...makeEntry(path, mode, id),
          ...(info === undefined ? {} : { stat: statDataOf(info) }),
        });
      }
    }
    if (index === undefined && patch.isNew && o.flag("intent-to-add")) {
      cli.findRepository()?.updateIndex((own) => own.add(intendedEntry(cli, path, mode)));
    }
    if (result.rejected.length > 0) {
      failed = true;
      const count = result.rejected.length;
      cli.err(`Patching ${path}, except for ${count} hunk${count === 1 ? "" : "s"}\n`);
      patch.hunks.forEach((hunk, i) =>
        cli.err(
          result.rejected.includes(hunk) ? `Left out hunk ${i + 1}\n` : `Applied hunk ${i + 1}\n`,
        )
      );
      const head = `diff a/${path} b/${path}\t(rejected hunks)\n`;
      const file = cli.findRepository()?.worktreePath(path) ?? `${cli.startDirectory}/${path}`;
      writeFile(`${file}.rej`, head + result.rejected.map(formatHunk).join(""));
    } else if (talk) cli.err(`Patched ${path}\n`);
  }
  for (const result of results) {
    if (result.stages !== undefined) cli.err(`U ${state.path(result.patch.newName!)}\n`);
  }
  if (failed) return "failed";
  return results.some(({ stages }) => stages !== undefined) ? "conflicts" : "applied";
}

/** The tree that a patch makes of another; `undefined` when it does not apply. */
export function patchedTree(
  cli: Cli,
  base: ObjectId,
  patch: ByteString,
  args: readonly ByteString[] = [],
): ObjectId | undefined {
  const { repo } = cli;
  using directory = temporaryDirectory();
  const get = (name: string) =>
    name === "GIT_INDEX_FILE" ? `${directory.path}/index` : repo.environment.get(name);
  using scratch = Repository.at(repo.paths, { environment: { get }, fsync: repo.fsync });
  const inner = new Cli();
  inner.adopt(scratch);
  scratch.updateIndex((index) =>
    switchTree(scratch, index, undefined, base, { updateWorktree: false })
  );
  cli.flush();
  return applyText(inner, patch, ["--cached", "--whitespace=nowarn", ...args]) === 0
    ? writeIndexTree(scratch, scratch.readIndex())
    : undefined;
}
