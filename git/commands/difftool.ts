/**
 * `git difftool`: shows differences with another program.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  directoryName,
  makeDirectories,
  nativePath,
  temporaryDirectory,
  writeFile,
} from "../_files.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { MODE_FILE } from "../objects/objects.ts";
import { ensureSafePath } from "../worktree/safe_path.ts";
import { outputOf } from "../verbs/nested.ts";
import { die } from "../verbs/context.ts";
import { writeBlobTo } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { chooseTool, runTool } from "./_tools.ts";

const OPTIONS: OptionSpecs = [
  { names: ["d", "dir-diff"] },
  { names: ["x", "extcmd"], kind: "value" },
  { names: ["g", "gui"] },
  { names: ["y", "no-prompt"] },
  { names: ["t", "tool"], kind: "value" },
  { names: ["trust-exit-code"] },
];

/** A shell exits with this code or a higher one if a program cannot start or is killed. */
const ABNORMAL_EXIT = 126;

const RAW_RECORD =
  /:(?<oldMode>\d+) (?<newMode>\d+) (?<oldId>\w+) (?<newId>\w+) [^U]\0(?<path>[^\0]*)\0/g;

/** One side of a changed file. */
interface Version {
  readonly side: "left" | "right";
  readonly path: ByteString;
  readonly mode: string;
  readonly id: ObjectId;
}

async function changedVersions(cli: Cli, args: ByteString[]): Promise<[Version, Version][]> {
  const command = ["diff", "--raw", "--no-abbrev", "--no-renames", "-z", ...args];
  const raw = await outputOf(cli, ["-C", cli.prefix, ...command]);
  return Array.from(raw.matchAll(RAW_RECORD), ({ groups }) => {
    const { path = "", oldMode, newMode, oldId, newId } = groups!;
    return [{ side: "left", path, mode: oldMode!, id: oldId! }, {
      side: "right",
      path,
      mode: newMode!,
      id: newId!,
    }];
  });
}

/** Returns a file with a version. A file of the worktree is given as itself, so it can be edited. */
function provide(
  { repo }: Cli,
  root: ByteString,
  { side, path, mode, id }: Version,
  links: boolean,
): ByteString {
  ensureSafePath(path);
  const copy = `${root}/${side}/${path}`;
  makeDirectories(directoryName(copy));

  if (Number(mode) === 0) return "/dev/null";
  if (mode === "160000") writeFile(copy, `Subproject commit ${id}\n`);
  else if (id !== repo.algorithm.zero) writeBlobTo(repo, { path, id, mode: MODE_FILE }, copy);
  else if (links) Deno.symlinkSync(nativePath(repo.worktreePath(path)), nativePath(copy));
  else return path;
  return copy;
}

/** Yields the pairs that the user wants to see, and asks about each only when its turn comes. */
function* wanted(
  cli: Cli,
  o: Options,
  pairs: [Version, Version][],
  tool: ByteString,
): Generator<[Version, Version]> {
  const takesAll = o.toggle("no-prompt") ??
    !(cli.config.bool("difftool.prompt") ?? cli.config.bool("mergetool.prompt", true));
  for (const [i, pair] of pairs.entries()) {
    const question = `\nFile ${i + 1} of ${pairs.length}: '${
      pair[0].path
    }'\nOpen it in ${tool} [Y/n]? `;
    if (takesAll || (cli.ask(question) ?? "n") !== "n") yield pair;
  }
}

/** `git difftool` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git difftool [options] [COMMIT [COMMIT]] [-- PATH...]";
  const o = parseOptions(cli, args, OPTIONS, usage, { forwardsOthers: true, keepDashes: true });
  const { config } = cli.repo;
  const command = o.text("extcmd");
  const { name, line } = command === undefined
    ? chooseTool(cli, o, "diff")
    : { name: command, line: `${command} "$LOCAL" "$REMOTE"` };
  const compare = ([left, right]: ByteString[], path = "") =>
    runTool(cli, line, { LOCAL: left!, REMOTE: right!, BASE: path, MERGED: path });
  const isFatal = (code: number) =>
    code >= ABNORMAL_EXIT ||
    (code !== 0 && (o.toggle("trust-exit-code") ?? config.bool("difftool.trustexitcode")));

  const pairs = await changedVersions(cli, o.rest);
  using root = temporaryDirectory();
  if (o.flag("dir-diff") && pairs.length > 0) {
    for (const version of pairs.flat()) provide(cli, root.path, version, true);
    return compare([`${root.path}/left`, `${root.path}/right`]);
  }

  for (const pair of wanted(cli, o, pairs, name)) {
    const [{ path }] = pair;
    const files = pair.map((version) => provide(cli, root.path, version, false));
    if (isFatal(compare(files, path))) die(`Stopping, because the diff program failed for ${path}`);
  }
  return 0;
}
