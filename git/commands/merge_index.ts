/**
 * `git merge-index`: runs a program for each unmerged file.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { runChild } from "../system/program.ts";
import { unmergedPaths } from "../index_file.ts";
import { succeeds } from "../verbs/nested.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseOptions, usageError } from "../verbs/option_parser.ts";

/** `git merge-index` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git merge-index [-o] [-q] PROGRAM (-a | [--] PATH...)";
  const o = parseOptions(cli, args, [{ names: ["o"] }, { names: ["q"] }, { names: ["a"] }], usage);
  const [program, ...paths] = o.rest;
  if (program === undefined) throw usageError("", usage);
  const index = cli.repo.readIndex();
  let failures = 0;
  for (const path of o.flag("a") ? unmergedPaths(index) : paths) {
    if (!index.hasPath(path)) die(`Cannot merge ${path}: it is not tracked`);
    if (index.get(path) !== undefined) continue;
    const sides = [1, 2, 3].map((stage) => index.get(path, stage));
    const words = [
      ...sides.map((side) => side?.id ?? ""),
      path,
      ...sides.map((side) => side?.mode.toString(8) ?? ""),
    ];
    const merged = program === "git-merge-one-file"
      ? await succeeds(cli, ["merge-one-file", ...words])
      : runChild([program, ...words]) === 0;
    if (!merged) failures++;
    if (!merged && !o.flag("o")) break;
  }
  return failures === 0 || o.flag("q") ? failures : die("The program could not merge every file");
}
