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
  temporaryName,
} from "../_files.ts";
import type { GitIndex, IndexEntry } from "../index_file.ts";
import { isGitlinkMode, MODE_FILE } from "../objects/objects.ts";
import { quotePath, relativeToPrefix } from "../quote.ts";
import { ensureSafePath } from "../safe_path.ts";
import { WorktreeComparer } from "../status.ts";
import { die } from "../verbs/context.ts";
import { checkoutFile, writeBlobTo } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";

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

/** Checks out one path; returns why that is not possible. */
function checkOutPath(
  cli: Cli,
  o: Options,
  index: GitIndex,
  path: ByteString,
  stages: number[],
): ByteString | undefined {
  const { repo } = cli;
  const entries = stages.map((stage) => index.get(path, stage));
  const entry = entries.find(Boolean);
  if (entry === undefined) {
    if (!index.hasPath(path)) return `git checkout-index: ${path} is not in the cache`;
    return stages.length > 1
      ? undefined
      : `git checkout-index: ${path} ${
        stages[0] === 0 ? "is unmerged" : `does not exist at stage ${stages[0]}`
      }`;
  }
  if (entry.skipWorktree && !o.flag("ignore-skip-worktree-bits")) {
    return o.flag("all")
      ? undefined
      : `git checkout-index: ${path} is outside the sparse checkout; pass ` +
        "--ignore-skip-worktree-bits";
  }
  if (o.flag("temp") || stages.length > 1) return void writeTemporary(cli, o, path, entries);
  ensureSafePath(path, entry.mode);
  const prefix = o.text("prefix") ?? "";
  const target = prefix + path;
  if (exists(target)) {
    if (
      prefix === "" && lstat(target)!.isDirectory === isGitlinkMode(entry.mode) &&
      !new WorktreeComparer(repo, index).hasChanges(entry) && !o.flag("force")
    ) return undefined;
    if (!o.flag("force")) return `${target} already exists, no checkout`;
  } else if (o.flag("no-create")) return undefined;
  if (prefix === "") {
    return void (entry.stat =
      checkoutFile(repo, path, entry.mode, entry.id, { force: o.flag("force") }).stat);
  }
  // The prefix may lead through links; the path may not.
  for (const above of directoriesAbove(target)) {
    if (lstat(above)?.isDirectory !== false) continue;
    if (above.length <= prefix.length && isDirectory(above)) continue;
    if (!o.flag("force")) die(`Cannot create the folder '${above}': a file is in the way`);
    removeFile(above);
  }
  makeDirectories(isGitlinkMode(entry.mode) ? target : directoryName(target));
  if (!isGitlinkMode(entry.mode)) writeBlobTo(repo, entry, target);
  return undefined;
}

const OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["f", "force"] },
  { names: ["q", "quiet"] },
  { names: ["n", "no-create"] },
  { names: ["u", "index"] },
  { names: ["z"] },
  { names: ["stdin"] },
  { names: ["temp"] },
  { names: ["prefix"], kind: "value" },
  { names: ["stage"], kind: "value" },
  { names: ["ignore-skip-worktree-bits"] },
];

/** `git checkout-index` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git checkout-index [options] [--] [PATH...]",
  );
  cli.needWorkTree();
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
  const problems = [...new Set(paths)].flatMap((path) =>
    checkOutPath(cli, o, index, path, stages) ?? []
  );
  if (!o.flag("quiet")) cli.err(joinLines(problems));
  if (o.flag("index")) cli.repo.writeIndex(index);
  return problems.length > 0 ? 1 : 0;
}
