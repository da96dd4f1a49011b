/**
 * `write-tree`: the index as a tree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { findInTree } from "../revision.ts";
import { writeIndexTree } from "../worktree/status.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "../verbs/option_parser.ts";

/** `git write-tree` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    [{ names: ["missing-ok"] }, { names: ["prefix"], kind: "value" }],
    "git write-tree [options]",
  );
  const { repo } = cli;
  const index = repo.readIndex();
  const checksObjects = !o.flag("missing-ok") && !index.unmerged;
  const obstacles = index.entries.flatMap(({ path, id, mode, stage, intentToAdd }) => {
    if (checksObjects && !intentToAdd && !isGitlinkMode(mode) && !repo.objects.has(id)) {
      return `error: '${path}' points to ${id}, which is missing; --missing-ok allows that\n`;
    }
    return stage > 0 ? `${path}: unmerged (${id})\n` : [];
  });
  if (obstacles.length > 0) {
    throw new Exit(128, `${obstacles.join("")}fatal: Cannot write a tree with these entries\n`);
  }

  const root = writeIndexTree(repo, index);
  const folder = o.text("prefix")?.replace(/\/$/, "");
  const id = folder === undefined ? root : findInTree(repo, root, folder)?.id;
  cli.out(`${id ?? die(`The index has no folder '${folder}'`)}\n`);

  try {
    if (folder === undefined) repo.writeIndex(index, repo.lockIndex());
  } catch { /* Keeping the trees in the index is only a short cut. */ }
  return 0;
}
