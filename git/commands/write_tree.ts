/**
 * `write-tree`: the index as a tree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { findInTree } from "../revision.ts";
import { writeIndexTree } from "../status.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions } from "./_options.ts";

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
  if (index.unmerged) {
    const lines = index.entries.filter((entry) => entry.stage > 0).map((entry) =>
      `${entry.path}: unmerged (${entry.id})\n`
    ).join("");
    throw new Exit(128, `${lines}fatal: Cannot write a tree while the index has conflicts\n`);
  }
  if (!o.flag("missing-ok")) {
    for (const entry of index.entries) {
      if (
        (entry.mode & 0o170000) !== 0o160000 && !entry.intentToAdd && !repo.objects.has(entry.id)
      ) {
        throw new Exit(
          128,
          `error: '${entry.path}' points to ${entry.id}, which is missing\n` +
            "fatal: Cannot write the tree; pass --missing-ok to allow that\n",
        );
      }
    }
  }
  const id = writeIndexTree(repo, index);
  const prefix = o.text("prefix");
  if (prefix !== undefined) {
    const inner = findInTree(repo, id, prefix.replace(/\/$/, ""));
    if (inner === undefined) die(`The index has no folder '${prefix}'`);
    cli.out(`${inner.id}\n`);
    return 0;
  }
  cli.out(`${id}\n`);
  try {
    repo.writeIndex(index, repo.lockIndex());
  } catch { /* Keeping the trees in the index is only a short cut. */ }
  return 0;
}
