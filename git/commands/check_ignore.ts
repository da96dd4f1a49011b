/**
 * `check-ignore`: which pattern ignores a path.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { quotePath } from "../quote.ts";
import { ignoreRulesOf } from "../status.ts";
import { refuseIndirectPath } from "../verbs/_add_path.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./_cli.ts";
import { parseOptions } from "./_options.ts";

/** `git check-ignore` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    "q,quiet v,verbose stdin z n,non-matching no-index",
    "git check-ignore [options] (--stdin | PATH...)",
  );
  cli.needWorkTree();
  if (o.flag("stdin") && o.rest.length > 0) die("Give paths either as arguments or with --stdin");
  if (!o.flag("stdin") && o.flag("z")) die("-z works only with --stdin");
  if (!o.flag("stdin") && o.rest.length === 0) die("Name a path to check");
  if (o.flag("quiet") && o.rest.length > 1) die("--quiet answers for one path only");
  if (o.flag("quiet") && o.flag("verbose")) die("Cannot combine --quiet with --verbose");
  if (o.flag("non-matching") && !o.flag("verbose")) {
    die("--non-matching works only with --verbose");
  }
  const { repo } = cli;
  const rules = ignoreRulesOf(repo);
  const index = repo.readIndex();
  let found = false;
  for (const path of o.flag("stdin") ? cli.stdinPaths(o.flag("z")) : o.rest) {
    const full = cli.pathArgument(path);
    refuseIndirectPath(cli, index, full, path);
    let match = full === "" || (!o.flag("no-index") && index.hasPath(full))
      ? undefined
      : rules.match(full, lstat(repo.worktreePath(full))?.isDirectory ?? path.endsWith("/"));
    if (!o.flag("verbose") && match?.negative) match = undefined;
    if (match !== undefined) found = true;
    if (o.flag("quiet") || (match === undefined && !o.flag("non-matching"))) continue;
    const rule = [
      match?.source.replace(`${repo.paths.workTree}/.git/`, ".git/"),
      match?.line,
      match?.text,
    ];
    if (o.flag("verbose")) cli.out(o.flag("z") ? `${rule.join("\0")}\0` : `${rule.join(":")}\t`);
    cli.out(o.flag("z") ? `${path}\0` : `${quotePath(path)}\n`);
  }
  return found ? 0 : 1;
}
