/**
 * `check-ignore`: which pattern ignores a path.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { quotePath } from "../text/quote.ts";
import { ignoreRulesOf } from "../worktree/status.ts";
import { refuseIndirectPath } from "../verbs/add_path.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import type { IgnoreMatch } from "../worktree/ignore.ts";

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
  { names: ["no-index"] },
  { names: ["n", "non-matching"] },
  { names: ["q", "quiet"] },
  { names: ["stdin"] },
  { names: ["v", "verbose"] },
  { names: ["z"] },
];

/** A kind of output: the rules that are a match for it, and the record of a path. */
interface Report {
  counts(rule: IgnoreMatch | undefined): boolean;
  format(path: ByteString, rule: IgnoreMatch | undefined): ByteString;
}

function reportOf({ repo }: Cli, o: Options): Report {
  const [colon, tab, end] = o.flag("z") ? "\0\0\0" : ":\t\n";
  const quote = (path: ByteString) => o.flag("z") ? path : quotePath(path);
  const ignores: Report["counts"] = (rule) => rule?.negative === false;

  const reports: Record<"plain" | "quiet" | "verbose", Report> = {
    plain: { counts: ignores, format: (path) => quote(path) + end },
    quiet: { counts: ignores, format: () => "" },
    verbose: {
      counts: (rule) => rule !== undefined,
      format(path, rule) {
        const source = rule?.source.replace(`${repo.paths.workTree}/.git/`, ".git/");
        return [source, rule?.line, rule?.text].join(colon) + tab + quote(path) + end;
      },
    },
  };
  return reports[(["quiet", "verbose"] as const).find((name) => o.flag(name)) ?? "plain"];
}

/** Makes the function that finds the rule for an argument. Tracked files are subject to none. */
function ruleFinder(cli: Cli, o: Options): (argument: ByteString) => IgnoreMatch | undefined {
  const { repo } = cli;
  const rules = ignoreRulesOf(repo);
  const index = repo.readIndex();
  const exempt = new Set(o.flag("no-index") ? [] : index.entries.map(({ path }) => path)).add("");

  return (argument) => {
    const path = cli.pathArgument(argument);
    refuseIndirectPath(cli, index, path, argument);
    const isFolder = lstat(repo.worktreePath(path))?.isDirectory ?? argument.endsWith("/");
    return exempt.has(path) ? undefined : rules.match(path, isFolder);
  };
}

/** `git check-ignore` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git check-ignore [options] (--stdin | PATH...)",
  );
  cli.demandWorkTree();
  const misuse = MISUSES.find(([applies]) => applies(o));
  if (misuse !== undefined) die(misuse[1]);

  const ruleFor = ruleFinder(cli, o);
  const { counts, format } = reportOf(cli, o);

  // Each answer is written at once, since the caller may wait for it before it asks again.
  const answers = Array.from(o.flag("stdin") ? cli.stdinPaths(o.flag("z")) : o.rest, (path) => {
    const rule = ruleFor(path);
    if (counts(rule) || o.flag("non-matching")) cli.out(format(path, rule));
    return rule;
  });
  return answers.some(counts) ? 0 : 1;
}
