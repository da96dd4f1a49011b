/**
 * `check-ignore`: which pattern ignores a path.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { quotePath } from "../quote.ts";
import { ignoreRulesOf } from "../status.ts";
import { refuseIndirectPath } from "../verbs/add_path.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";

/** The command lines that git-check-ignore rules out. */
const MISUSES: readonly [applies: (o: Options) => boolean, message: string][] = [
  [(o) => o.flag("quiet") && o.flag("verbose"), "Cannot combine --quiet with --verbose"],
  [(o) => o.flag("non-matching") && !o.flag("verbose"), "--non-matching works only with --verbose"],
  [(o) => o.flag("z") && !o.flag("stdin"), "-z works only with --stdin"],
  [(o) => o.rest.length === 0 && !o.flag("stdin"), "Name a path to check"],
  [(o) => o.rest.length > 0 && o.flag("stdin"), "Give paths either as arguments or with --stdin"],
  [(o) => o.rest.length > 1 && o.flag("quiet"), "--quiet answers for one path only"],
];

const OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"] },
  { names: ["v", "verbose"] },
  { names: ["stdin"] },
  { names: ["z"] },
  { names: ["n", "non-matching"] },
  { names: ["no-index"] },
];

/** `git check-ignore` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git check-ignore [options] (--stdin | PATH...)",
  );
  cli.needWorkTree();
  const misuse = MISUSES.find(([applies]) => applies(o));
  if (misuse !== undefined) die(misuse[1]);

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
