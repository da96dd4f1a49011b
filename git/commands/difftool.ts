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
import { ensureSafePath } from "../safe_path.ts";
import { outputOf } from "../verbs/nested.ts";
import { die } from "../verbs/context.ts";
import { writeBlobTo } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "./_options.ts";
import { chooseTool, runTool } from "./_tools.ts";

const OPTIONS: OptionSpecs = [
  { names: ["g", "gui"] },
  { names: ["d", "dir-diff"] },
  { names: ["y", "no-prompt"] },
  { names: ["t", "tool"], kind: "value" },
  { names: ["trust-exit-code"] },
  { names: ["x", "extcmd"], kind: "value" },
];

/** `git difftool` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git difftool [options] [COMMIT [COMMIT]] [-- PATH...]",
    { forwardsOthers: true, keepDashes: true },
  );
  const { repo, config } = cli;
  const command = o.text("extcmd");
  const { name, line } = command === undefined
    ? chooseTool(cli, o, "diff")
    : { name: command, line: `${command} "$LOCAL" "$REMOTE"` };
  const raw = await outputOf(cli, [
    "-C",
    cli.prefix,
    "diff",
    "--raw",
    "--no-abbrev",
    "--no-renames",
    "-z",
    ...o.rest,
  ]);
  // deno-lint-ignore no-control-regex
  const changes = [...raw.matchAll(/:(\d+) (\d+) (\w+) (\w+) [^U]\x00([^\x00]*)\x00/g)];
  using directory = temporaryDirectory();
  const [left, right] = [`${directory.path}/left`, `${directory.path}/right`];
  /** A file of the worktree is given as itself, so that it can be edited. */
  const provide = (root: ByteString, path: ByteString, mode: string, id: ObjectId): ByteString => {
    ensureSafePath(path);
    const copy = `${root}/${path}`;
    makeDirectories(directoryName(copy));
    if (Number(mode) === 0) return "/dev/null";
    if (mode === "160000") writeFile(copy, `Subproject commit ${id}\n`);
    else if (id !== repo.algorithm.zero) writeBlobTo(repo, { path, id, mode: MODE_FILE }, copy);
    else if (o.flag("dir-diff")) {
      Deno.symlinkSync(nativePath(repo.worktreePath(path)), nativePath(copy));
    } else return path;
    return copy;
  };
  const asks = o.given("no-prompt")
    ? !o.flag("no-prompt")
    : config.bool("difftool.prompt") ?? config.bool("mergetool.prompt", true);
  for (const [i, [, oldMode, newMode, oldId, newId, path = ""]] of changes.entries()) {
    const files = {
      LOCAL: provide(left, path, oldMode!, oldId!),
      REMOTE: provide(right, path, newMode!, newId!),
      BASE: path,
      MERGED: path,
    };
    if (
      o.flag("dir-diff") ||
      (asks &&
        (cli.ask(`\nFile ${i + 1} of ${changes.length}: '${path}'\nOpen it in ${name} [Y/n]? `) ??
            "n") === "n")
    ) continue;
    const code = runTool(cli, line, files);
    if (
      code >= 126 ||
      (code !== 0 && (o.toggle("trust-exit-code") ?? config.bool("difftool.trustexitcode")))
    ) die(`Stopping, because the diff program failed for ${path}`);
  }
  return o.flag("dir-diff") && changes.length > 0
    ? runTool(cli, line, { LOCAL: left, REMOTE: right, BASE: "", MERGED: "" })
    : 0;
}
