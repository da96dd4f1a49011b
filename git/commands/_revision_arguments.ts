/**
 * The revisions, ranges and paths of a command line.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import {
  approximateDate,
  currentTime,
  type DateMode,
  isApproximateDate,
  parseDate,
  parseDateMode,
} from "../date.ts";
import { mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { Pathspec } from "../pathspec.ts";
import type { Repository } from "../repository.ts";
import { hasWildcard, wildmatch } from "../wildmatch.ts";
import { type Cli, die } from "./_context.ts";

/** What to walk. */
export interface RevArguments {
  /** Objects to include, with the names they were given by. */
  include: { id: ObjectId; name: ByteString }[];
  exclude: ObjectId[];
  /** The commits of `A...B`, left first. */
  symmetric: [ObjectId, ObjectId] | undefined;
  paths: ByteString[];
  /** Options that are not about revisions. */
  rest: ByteString[];
  dashes: boolean;
  /** Names as typed, in order. */
  names: { name: ByteString; id: ObjectId; negative: boolean }[];
  /** Whether refs were asked for as a group, even one that is empty. */
  all: boolean;
}

/** Takes revisions and paths from arguments; options stay in `rest`. */
export function parseRevs(
  cli: Cli,
  args: readonly ByteString[],
  options: { takesValue?: ReadonlySet<string>; stdin?: boolean } = {},
): RevArguments {
  const out: RevArguments = {
    include: [],
    exclude: [],
    symmetric: undefined,
    paths: [],
    rest: [],
    dashes: args.includes("--"),
    names: [],
    all: false,
  };
  const { repo } = cli;
  const lenient = args.includes("--ignore-missing");
  let not = false;
  let excludes: ByteString[] = [];
  const add = (id: ObjectId, name: ByteString, negative: boolean): void => {
    out.names.push({ name, id, negative: negative !== not });
    if (negative !== not) out.exclude.push(id);
    else out.include.push({ id, name });
  };
  const addRefs = (prefix: ByteString, pattern?: ByteString): void => {
    out.all = true;
    let glob = pattern;
    if (glob !== undefined) {
      if (!glob.startsWith("refs/")) glob = prefix + glob;
      if (!hasWildcard(glob)) glob = `${glob.replace(/\/$/, "")}/*`;
    }
    for (const ref of repo.refs.list(glob === undefined ? prefix : "refs/")) {
      if (ref.broken || (glob !== undefined && !wildmatch(glob, ref.name))) continue;
      if (excludes.some((ex) => wildmatch(ex, ref.name) || wildmatch(prefix + ex, ref.name))) {
        continue;
      }
      add(ref.id, ref.name, false);
    }
    excludes = [];
  };
  const revision = (argument: ByteString): boolean => {
    const range = /^(.*?)(\.\.\.?)(.*)$/s.exec(argument);
    if (
      range !== null && argument !== ".." && !argument.startsWith("../") && !argument.includes(":/")
    ) {
      const from = cli.tryRevision(range[1]! || "HEAD", { prefer: "committish" });
      const to = from === undefined
        ? undefined
        : cli.tryRevision(range[3]! || "HEAD", { prefer: "committish" });
      if (from !== undefined && to !== undefined) {
        if (range[2] === "..") {
          add(from, range[1]! || "HEAD", true);
          add(to, range[3]! || "HEAD", false);
        } else {
          const a = peelTo(repo.objects, from, "commit"), b = peelTo(repo.objects, to, "commit");
          if (a === undefined || b === undefined) return false;
          for (const base of mergeBases(repo.objects, a, [b])) add(base, argument, true);
          add(a, range[1]! || "HEAD", false);
          add(b, range[3]! || "HEAD", false);
          out.symmetric = [a, b];
        }
        return true;
      }
    }
    const special = /^(.+)\^(@|!|-(\d*))$/s.exec(argument);
    if (special !== null) {
      const id = cli.tryRevision(special[1]!, { prefer: "committish" });
      const commit = id === undefined ? undefined : peelTo(repo.objects, id, "commit");
      if (commit !== undefined) {
        const { parents } = readCommit(repo.objects, commit);
        if (special[2] === "@") { for (const parent of parents) add(parent, argument, false); }
        else if (special[2] === "!") {
          for (const parent of parents) add(parent, argument, true);
          add(commit, special[1]!, false);
        } else {
          const parent = parents[(special[3] === "" ? 1 : Number(special[3])) - 1];
          if (parent === undefined) return false;
          add(parent, argument, true);
          add(commit, special[1]!, false);
        }
        return true;
      }
    }
    const negative = argument.startsWith("^");
    const name = negative ? argument.slice(1) : argument;
    const id = cli.tryRevision(name);
    if (id === undefined || !(repo.objects.has(id) || id === repo.algorithm.emptyTree)) {
      if (!lenient && id !== undefined && name.length === repo.algorithm.hexSize) {
        die(`bad object ${name}`);
      }
      return false;
    }
    add(id, name, negative);
    return true;
  };
  for (let i = 0; i < args.length; i++) {
    const argument = args[i]!;
    if (argument === "--") {
      out.paths.push(...args.slice(i + 1));
      break;
    }
    if (argument.startsWith("-") && argument !== "-") {
      const equals = argument.indexOf("=");
      const name = equals < 0 ? argument : argument.slice(0, equals);
      const value = equals < 0 ? undefined : argument.slice(equals + 1);
      if (name === "--all") {
        addRefs("refs/");
        const head = repo.head();
        if (head !== undefined) add(head, "HEAD", false);
      } else if (name === "--branches") addRefs("refs/heads/", value);
      else if (name === "--tags") addRefs("refs/tags/", value);
      else if (name === "--remotes") addRefs("refs/remotes/", value);
      else if (name === "--glob") addRefs("refs/", value ?? args[++i]);
      else if (name === "--exclude") excludes.push(value ?? args[++i] ?? "");
      else if (name === "--not") not = !not;
      else if (name === "--reflog") { for (const id of loggedCommits(repo)) add(id, "", false); }
      else if (name === "--ignore-missing") out.all = true;
      else if (name === "--stdin" && options.stdin) {
        let paths = false;
        for (const line of cli.stdinLines()) {
          if (line === "") continue;
          if (line === "--") paths = true;
          else if (paths) out.paths.push(line);
          else if (line === "--not") not = !not;
          else if (!revision(line) && !lenient) die(`bad revision '${line}'`);
        }
      } else if (argument === "--end-of-options") continue;
      else {
        out.rest.push(argument);
        if (options.takesValue?.has(argument) && i + 1 < args.length) out.rest.push(args[++i]!);
      }
      continue;
    }
    if (revision(argument) || lenient) continue;
    if (out.dashes) die(`bad revision '${argument}'`);
    // The first argument that is no revision begins the paths.
    takePaths(cli, args.slice(i), out);
    break;
  }
  return out;
}

function takePaths(cli: Cli, args: readonly ByteString[], out: RevArguments): void {
  for (const path of args) {
    if (path.startsWith("-")) {
      out.rest.push(path);
      continue;
    }
    if (
      !path.startsWith(":") && !hasWildcard(path) && lstat(cli.fileArgument(path)) === undefined
    ) {
      die(
        `ambiguous argument '${path}': unknown revision or path not in the working tree.\n` +
          "Use '--' to separate paths from revisions, like this:\n'git <command> [<revision>...] -- [<file>...]'",
      );
    }
    out.paths.push(path);
  }
}

function loggedCommits({ refs, objects }: Repository): ObjectId[] {
  return refs.logNames().flatMap((name) => refs.readLog(name) ?? []).map(({ newId }) => newId)
    .filter((id) => objects.has(id));
}

/** Whether a command falls back on `HEAD`. */
export function namesNothing(revs: RevArguments): boolean {
  return revs.names.length === 0 && !revs.all;
}

/** The pathspec of some arguments. */
export function makePathspec(cli: Cli, paths: readonly ByteString[]): Pathspec {
  const truthy = (name: string): boolean => /^(1|true|yes|on)$/i.test(cli.env.get(name) ?? "");
  return new Pathspec(paths, cli.prefix, cli.repo.paths.workTree ?? "", {
    literal: truthy("GIT_LITERAL_PATHSPECS"),
    glob: truthy("GIT_GLOB_PATHSPECS"),
    noglob: truthy("GIT_NOGLOB_PATHSPECS"),
    icase: truthy("GIT_ICASE_PATHSPECS"),
  });
}

/** Options with a separate value, for {@linkcode parseRevs}. */
export const VALUE_OPTIONS: ReadonlySet<string> = new Set([
  "-n",
  "-L",
  "-I",
  "-S",
  "-G",
  "-O",
  "-l",
  "--max-count",
  "--skip",
  "--since",
  "--after",
  "--until",
  "--before",
  "--author",
  "--committer",
  "--grep",
  "--format",
  "--date",
  "--inter-hunk-context",
  "--src-prefix",
  "--dst-prefix",
  "--line-prefix",
  "--diff-algorithm",
  "--stat-width",
  "--stat-name-width",
  "--stat-count",
  "--diff-filter",
  "--output",
  "--min-parents",
  "--max-parents",
]);

/** Date mode from `--date` and `log.date`. */
export function dateMode(cli: Cli, text: ByteString | undefined): DateMode | undefined {
  const chosen = text ?? cli.config.get("log.date");
  return chosen === undefined ? undefined : parseDateMode(chosen);
}

/** A time given as text. */
export function timeArgument(cli: Cli, text: ByteString): number {
  return approximateDate(text, currentTime(cli.env));
}

/** The time before which something expires, by a text such as `2.weeks.ago`, `now` or `never`. */
export function expiryTime(cli: Cli, text: ByteString): number {
  if (text === "now" || text === "all") return Infinity;
  if (text === "never" || text === "false") return -Infinity;
  if (parseDate(text) === undefined && !isApproximateDate(text)) {
    die(`'${text}' is not a valid timestamp`);
  }
  return timeArgument(cli, text);
}
