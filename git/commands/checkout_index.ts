/**
 * `checkout-index`: files of the index written out.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import {
  directoriesAbove,
  directoryName,
  exists,
  isDirectory,
  lstat,
  makeDirectories,
  removeFile,
  removeTree,
  temporaryName,
} from "../_files.ts";
import type { GitIndex, IndexEntry } from "../index_file.ts";
import { isGitlinkMode, MODE_FILE } from "../objects/objects.ts";
import { quotePath, relativeToPrefix } from "../text/quote.ts";
import { ensureSafePath } from "../worktree/safe_path.ts";
import { WorktreeComparer } from "../worktree/status.ts";
import { die } from "../verbs/context.ts";
import { checkoutBelowFolders, checkoutFile, writeBlobTo } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

/** Writes stages of a path to files of their own, and prints their names. */
function writeTemporary(
  cli: Cli,
  o: Options,
  path: ByteString,
  entries: (IndexEntry | undefined)[],
): void {
  const names = entries.map((entry) => {
    if (entry === undefined) return ".";
    const name = temporaryName(".merge_file_");
    writeBlobTo(cli.repo, { ...entry, mode: MODE_FILE }, name);
    return name;
  });
  const shown = relativeToPrefix(path, cli.prefix);
  cli.out(`${names.join(" ")}\t${o.flag("z") ? `${shown}\0` : `${quotePath(shown)}\n`}`);
}

/** A path that was asked for, with its entry for each of the wanted stages. */
interface Request {
  readonly path: ByteString;
  readonly entries: (IndexEntry | undefined)[];
}

/** Why a path has no entry to write, in words that programs match. `--stage=all` passes over merged paths. */
function absence(index: GitIndex, path: ByteString, stages: number[]): ByteString[] {
  const forTracked = stages.length > 1
    ? []
    : stages.map((stage) => stage === 0 ? "is unmerged" : `does not exist at stage ${stage}`);
  return (index.hasPath(path) ? forTracked : ["is not in the cache"])
    .map((words) => `git checkout-index: ${path} ${words}`);
}

/** Writes a copy of an entry. The prefix may lead through links; the path may not. */
function exportEntry({ repo }: Cli, entry: IndexEntry, prefix: ByteString, force: boolean): void {
  const target = prefix + entry.path;
  const obstacle = directoriesAbove(target).find((above) =>
    lstat(above)?.isDirectory === false && !(above.length <= prefix.length && isDirectory(above))
  );
  if (obstacle !== undefined) {
    if (!force) die(`Cannot create the folder '${obstacle}': a file is in the way`);
    removeFile(obstacle);
  }

  makeDirectories(isGitlinkMode(entry.mode) ? target : directoryName(target));
  if (isGitlinkMode(entry.mode)) return;
  writeBlobTo(repo, entry, target, (create) => {
    removeTree(target);
    create();
  });
}

/** Writes the entries that the options allow; returns complaints about files that stay different. */
function writeEntries(cli: Cli, o: Options, index: GitIndex, entries: IndexEntry[]): ByteString[] {
  const prefix = o.text("prefix") ?? "";
  const force = o.flag("force");
  for (const { path, mode } of entries) ensureSafePath(path, mode);

  const present = new Set(entries.filter(({ path }) => exists(prefix + path)));
  const allowed = entries.filter((entry) => present.has(entry) ? force : !o.flag("no-create"));
  const gate = new WorktreeGate(cli.repo, force ? FORCE.named : FORCE.none, index);
  for (const entry of allowed) {
    if (prefix !== "") exportEntry(cli, entry, prefix, force);
    else entry.stat = (force ? checkoutFile : checkoutBelowFolders)(gate, entry).stat;
  }

  const files = new WorktreeComparer(cli.repo, index);
  const differs = (entry: IndexEntry) =>
    prefix !== "" || files.state({ ...entry, assumeValid: false, skipWorktree: false }) !== "clean";
  return (force ? [] : [...present]).filter(differs)
    .map(({ path }) => `${prefix}${path} already exists, no checkout`);
}

/** Serves the requests that the index can meet; returns complaints about the others. */
function checkOut(
  cli: Cli,
  o: Options,
  index: GitIndex,
  paths: ByteString[],
  stages: number[],
): ByteString[] {
  const requests = paths.map((path) => ({
    path,
    entries: stages.map((stage) => index.get(path, stage)),
  }));
  const isKnown = ({ entries }: Request) => entries.some(Boolean);
  const isLeftOut = ({ entries }: Request) =>
    entries[0]?.skipWorktree && !o.flag("ignore-skip-worktree-bits");

  const ready = requests.filter((request) => isKnown(request) && !isLeftOut(request));
  const isTemporary = o.flag("temp") || stages.length > 1;
  for (const { path, entries } of isTemporary ? ready : []) writeTemporary(cli, o, path, entries);

  return [
    isTemporary ? [] : writeEntries(cli, o, index, ready.map(({ entries }) => entries[0]!)),
    requests.flatMap((request) => isKnown(request) ? [] : absence(index, request.path, stages)),
    (o.flag("all") ? [] : requests).filter(isLeftOut).map(({ path }) =>
      `The sparse checkout leaves out ${path}; pass --ignore-skip-worktree-bits`
    ),
  ].flat();
}

const OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["f", "force"] },
  { names: ["ignore-skip-worktree-bits"] },
  { names: ["u", "index"] },
  { names: ["n", "no-create"] },
  { names: ["prefix"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["stage"], kind: "value" },
  { names: ["stdin"] },
  { names: ["temp"] },
  { names: ["z"] },
];

/** `git checkout-index` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git checkout-index [options] [--] [PATH...]",
  );
  cli.demandWorkTree();
  if (o.rest.length > 0 && o.lastOf("all", "stdin")) {
    die(
      `Cannot combine --${o.flag("all") ? "all" : "stdin"} with paths`,
    );
  }
  if (o.flag("all") && o.flag("stdin")) die("Cannot combine --all with --stdin");
  const index = cli.repo.readIndex();
  const stages = o.text("stage") === "all" ? [1, 2, 3] : [Number(o.text("stage") ?? 0)];
  const paths = o.flag("all")
    ? index.entries.filter(({ stage, path }) =>
      stages.includes(stage) && path.startsWith(cli.prefix)
    ).map(({ path }) => path)
    : Array.from(
      o.flag("stdin") ? cli.stdinPaths(o.flag("z")) : o.rest,
      (path) => cli.pathArgument(path),
    );

  const problems = checkOut(cli, o, index, [...new Set(paths)], stages);
  if (!o.flag("quiet")) cli.err(joinLines(problems));
  if (o.flag("index")) cli.repo.writeIndex(index);
  return problems.length > 0 ? 1 : 0;
}
