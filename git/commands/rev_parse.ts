/**
 * `rev-parse`: names of revisions and options for scripts.
 *
 * @module
 */
import { type ByteString, joinLines, shellQuote } from "../_bytes.ts";
import {
  baseName,
  directoryName,
  exists,
  normalisePath,
  realPath,
  relativePath,
} from "../_files.ts";
import { holdsRepository, readGitFile } from "../_git_directory.ts";
import { GitError } from "../errors.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { MODE_GITLINK } from "../objects/objects.ts";
import { shortenRef } from "../ref_filter.ts";
import { prettyRef } from "../refspec.ts";
import { LOCAL_VARIABLES, Repository } from "../repository.ts";
import { discoverRepository } from "../discovery.ts";
import { abbreviate, expandRef, interpretBranchName } from "../revision.ts";
import { parseRevs } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { hasWildcard } from "../wildmatch.ts";
import type { Cli } from "./cli.ts";
import { optionTable } from "./_option_table.ts";
import { timeArgument } from "./_revision_arguments.ts";
import { parseScriptOptions } from "./_script_options.ts";

/** Where the Git directory is, as seen from where the command started. */
function shownGitDir(cli: Cli): ByteString {
  const { gitDir } = cli.repo.paths;
  const named = cli.env.get("GIT_DIR");
  if (named !== undefined && cli.prefix === "") return named;
  return gitDir === cli.startDirectory
    ? "."
    : gitDir === `${cli.startDirectory}/.git`
    ? ".git"
    : gitDir;
}

/** The same, but relative also from a subdirectory. */
function nearGitDir(cli: Cli): ByteString {
  const { gitDir, workTree } = cli.repo.paths;
  return cli.prefix !== "" && gitDir === `${workTree}/.git`
    ? relativePath(cli.startDirectory, gitDir)
    : shownGitDir(cli);
}

function startedIn(cli: Cli, directory: ByteString | undefined): boolean {
  return directory !== undefined &&
    `${realPath(cli.startDirectory)}/`.startsWith(realPath(directory).replace(/\/?$/, "/"));
}

function isInsideWorkTree(cli: Cli): boolean {
  const { workTree, gitDir } = cli.repo.paths;
  return startedIn(cli, workTree) &&
    (!startedIn(cli, gitDir) || cli.env.get("GIT_WORK_TREE") !== undefined);
}

function superprojectOf(cli: Cli): ByteString | undefined {
  const { workTree } = cli.repo.paths;
  const above = workTree && discoverRepository(directoryName(workTree), cli.env);
  if (!above) return undefined;
  using repository = Repository.at(above);
  return repository.readIndex().stages(above.prefix + baseName(workTree))[0]?.mode === MODE_GITLINK
    ? above.workTree
    : undefined;
}

interface Revision {
  negative: boolean;
  id: ObjectId;
  name: ByteString | undefined;
}

/** The options so far, and the output by them. */
class Printer {
  readonly #cli: Cli;
  readonly verified: Revision[] = [];
  /** The kinds of arguments that are left out. */
  readonly hidden = new Set<"revisions" | "others" | "flags" | "words">();
  verify = false;
  quiet = false;
  quotes = false;
  not = false;
  naming: "id" | "typed" | "full" | "strict" | "loose" = "id";
  length: number | undefined;
  fallback: ByteString | undefined;
  prefix: ByteString = "";
  pathFormat: ByteString | undefined;
  excludes: ByteString[] = [];

  constructor(cli: Cli) {
    this.#cli = cli;
  }

  put(text: ByteString | boolean): void {
    this.#cli.out(this.quotes ? `${shellQuote(String(text))} ` : `${text}\n`);
  }

  path(path: ByteString | undefined): void {
    if (path === undefined) return;
    const full = realPath(normalisePath(this.#cli.fileArgument(path)));
    this.put(
      this.pathFormat === undefined
        ? path
        : this.pathFormat === "absolute"
        ? full
        : relativePath(this.#cli.startDirectory, full).replace(/(?<=^\.|\.\.)$/, "/"),
    );
  }

  flag(word: ByteString): void {
    if (
      !this.verify && !this.hidden.has("flags") &&
      !this.hidden.has(REV_FLAGS.test(word) ? "revisions" : "others")
    ) this.put(word);
  }

  word(word: ByteString): void {
    this.useFallback();
    if (!this.verify && !this.hidden.has("words") && !this.hidden.has("others")) this.put(word);
  }

  useFallback(): void {
    const id = this.fallback && this.#cli.tryRevision(this.fallback);
    if (id) this.revision({ negative: false, id, name: this.fallback });
  }

  revision(revision: Revision): void {
    this.fallback = undefined;
    if (this.verify) this.verified.push(revision);
    else if (!this.hidden.has("revisions")) this.print(revision);
  }

  print({ negative, id, name }: Revision): void {
    const { repo } = this.#cli;
    const sign = negative === this.not ? "" : "^";
    if (name === undefined || this.naming === "id") {
      return this.put(sign + (this.length === undefined ? id : abbreviate(repo, id, this.length)));
    }
    if (this.naming === "typed") return this.put(sign + name);
    const [ref, other] = expandRef(
      repo,
      interpretBranchName(repo, name.replace(/^(HEAD|@)(?=@\{[uUpP])/, "").replace(/^@$/, "HEAD")),
    );
    if (ref === undefined) return;
    if (other !== undefined && repo.config.bool("core.warnambiguousrefs", true)) {
      return this.#cli.err(`error: Several refs are named '${name}'\n`);
    }
    const full = repo.refs.resolve(ref.name)?.target ?? ref.name;
    this.put(
      sign + (this.naming === "full" ? full : shortenRef(repo, full, this.naming === "strict")),
    );
  }

  /** The refs of `--all`, `--tags` and the like. */
  refs(option: ByteString, negative = false): void {
    for (const { id, name } of parseRevs(this.#cli, [...this.excludes.splice(0), option]).include) {
      if (name !== "HEAD") {
        this.revision({
          negative,
          id,
          name: this.naming === "typed" && !/^--(all|glob)/.test(option) ? prettyRef(name) : name,
        });
      }
    }
  }
}

function oneOf<T extends string>(option: string, value: ByteString, ...choices: T[]): T {
  return choices.includes(value as T) ? value as T : die(`${option} has no mode '${value}'`);
}

const WITH_VALUE = /^(--(git-path|default|prefix|glob|exclude|resolve-git-dir)|-n)$/;
const OPTIONS = optionTable<Printer>({
  "--default": (p, { value }) => p.fallback = value(),
  "--prefix": (p, { cli, value }) => cli.prefix = p.prefix = value(),
  "--revs-only": (p) => p.hidden.add("others"),
  "--no-revs": (p) => p.hidden.add("revisions"),
  "--flags": (p) => p.hidden.add("words"),
  "--no-flags": (p) => p.hidden.add("flags"),
  "--verify": (p) => p.verify = true,
  "-q --quiet": (p) => p.quiet = true,
  "--short": (p, { cli, inline }) => {
    p.verify = true;
    p.length = inline === undefined ? cli.abbrevLength : Math.max(4, Number(inline));
  },
  "--sq": (p) => p.quotes = true,
  "--not": (p) => p.not = !p.not,
  "--symbolic": (p) => p.naming = "typed",
  "--symbolic-full-name": (p) =>
    p.naming = p.naming === "strict" || p.naming === "loose" ? p.naming : "full",
  "--abbrev-ref": (p, { cli, name, inline }) =>
    p.naming = oneOf(
      name,
      inline ?? (cli.config.bool("core.warnambiguousrefs", true) ? "strict" : "loose"),
      "strict",
      "loose",
    ),
  "--all --branches --tags --remotes": (p, { name, inline }) =>
    p.refs(inline === undefined ? name : `${name}=${inline}`),
  "--glob": (p, { value }) => p.refs(`--glob=${value()}`),
  "--exclude": (p, { value }) => p.excludes.push(`--exclude=${value()}`),
  "--bisect": (p) => {
    p.refs("--glob=bisect/bad*");
    p.refs("--glob=bisect/good*", true);
  },
  "--disambiguate": (p, { cli, inline = "" }) =>
    inline.length >= 4 && cli.repo.objects.withPrefix(inline, 100_000).forEach((id) => p.put(id)),
  "--since --after": (p, { cli, value }) => p.flag(`--max-age=${timeArgument(cli, value())}`),
  "--until --before": (p, { cli, value }) => p.flag(`--min-age=${timeArgument(cli, value())}`),
  "--local-env-vars": (_, { cli }) => cli.out(joinLines(LOCAL_VARIABLES)),
  "--path-format": (p, { inline }) =>
    p.pathFormat = inline === "absolute" || inline === "relative" ? inline : die(
      inline
        ? `--path-format takes absolute or relative, not '${inline}'`
        : "--path-format needs a value: absolute or relative",
    ),
  "--git-path": (p, { cli, value }) => p.path(gitPath(cli, value(), nearGitDir(cli))),
  "--git-dir": (p, { cli }) => p.path(shownGitDir(cli)),
  "--absolute-git-dir": (p, { cli }) => p.put(realPath(cli.repo.paths.gitDir)),
  "--git-common-dir": (p, { cli }) =>
    p.path(
      cli.repo.paths.commonDir === cli.repo.paths.gitDir
        ? nearGitDir(cli)
        : cli.repo.paths.commonDir,
    ),
  "--show-toplevel": (p, { cli }) => p.path(cli.needWorkTree()),
  "--show-superproject-working-tree": (p, { cli }) => p.path(superprojectOf(cli)),
  "--show-prefix": (p, { cli }) => p.put(isInsideWorkTree(cli) ? cli.prefix : ""),
  "--show-cdup": (p, { cli }) => isInsideWorkTree(cli) && p.put(cli.prefix.replace(/[^/]+/g, "..")),
  "--is-inside-git-dir": (p, { cli }) => p.put(startedIn(cli, cli.repo.paths.gitDir)),
  "--is-inside-work-tree": (p, { cli }) => p.put(isInsideWorkTree(cli)),
  "--is-bare-repository": (p, { cli }) => p.put(cli.repo.bare),
  "--is-shallow-repository": (p, { cli }) => p.put(exists(`${cli.repo.paths.commonDir}/shallow`)),
  "--show-object-format": (p, { cli, name, inline = "storage" }) =>
    oneOf(name, inline, "storage", "input", "output") && p.put(cli.repo.algorithm.name),
  "--shared-index-path": () => {},
  "--resolve-git-dir": (p, { value }) => {
    const path = value();
    p.put(
      readGitFile(path) ??
        (holdsRepository(path) ? path : die(`Cannot find a repository at '${path}'`)),
    );
  },
});

/** Expands a revision, a range or a parent notation. */
function revisionsOf(cli: Cli, word: ByteString): Revision[] | undefined {
  const named = (name: ByteString, negative = false): Revision[] | undefined => {
    const id = cli.tryRevision(name || "HEAD", name === word ? {} : { prefer: "committish" });
    return id === undefined ? undefined : [{ id, negative, name: name || "HEAD" }];
  };
  const [, left = "", dots, right = ""] = word === ".."
    ? []
    : /^(.*?)(\.\.\.?)(?!\/)(.*)$/s.exec(word) ?? [];
  const from = dots && named(left, dots === ".."), to = from && named(right);
  if (from && to) {
    const [a, b] = [from, to].map(([side]) => cli.tryCommit(side!.id));
    return [
      ...to,
      ...from,
      ...(dots === "..." && a && b ? mergeBases(cli.repo.objects, a, [b]) : []).map((id) => ({
        id,
        negative: true,
        name: undefined,
      })),
    ];
  }
  const [, name = "", mark, nth] = /^(.+)\^([@!]|-(\d*))$/s.exec(word) ?? [];
  const commit = mark && cli.tryCommit(name);
  if (!commit) {
    return /^\^?$/.test(word) ? undefined : named(word.replace(/^\^/, ""), word[0] === "^");
  }
  const parents = commitLinks(cli.repo.objects, commit).parents.map((id, i) => ({
    id,
    negative: mark !== "@",
    name: `${name}^${i + 1}`,
  })).filter((_, i) => nth === undefined || i + 1 === Number(nth || 1));
  return nth !== undefined && parents.length === 0
    ? undefined
    : mark === "@"
    ? parents
    : [...named(name)!, ...parents];
}

/** `git rev-parse` */
export function run(cli: Cli, [...args]: ByteString[]): number {
  if (args[0] === "--sq-quote") {
    cli.out(`${args.slice(1).map((word) => ` ${shellQuote(word)}`).join("")}\n`);
    return 0;
  }
  if (args[0] === "--parseopt") return parseScriptOptions(cli, args.slice(1));
  if (args[0] !== "--local-env-vars" && args[0] !== "--resolve-git-dir") void cli.repo;
  const p = new Printer(cli);
  const notSingle = () => p.quiet ? 1 : die("The arguments do not name exactly one object");
  let options = true;
  for (let word = args.shift(); word !== undefined; word = args.shift()) {
    if (options && word === "--end-of-options") {
      options = false;
      p.word(word);
    } else if (options && /^-(?!-?$)/.test(word)) {
      OPTIONS(cli, p, [word, ...args.splice(0, WITH_VALUE.test(word) ? 1 : 0)]).forEach((flag) =>
        p.flag(flag)
      );
    } else {
      const revisions = word === "--"
        ? undefined
        : tolerantly(p.verify && p.quiet, () => revisionsOf(cli, word));
      revisions?.forEach((revision) => p.revision(revision));
      if (revisions !== undefined) continue;
      if (word !== "--" && p.verify) return notSingle();
      if (word !== "--" && args.includes("--")) die(`bad revision '${word}'`);
      p.word(word === "--" ? word : p.prefix + word);
      if (
        word !== "--" && !p.hidden.has("others") && !hasWildcard(word) &&
        !exists(cli.fileArgument(p.prefix + word))
      ) cli.revision(word);
      for (const path of args.splice(0)) p.word(p.prefix + path);
    }
  }
  if (p.verified.length === 0) p.useFallback();
  if (p.verify && p.verified.length !== 1) return notSingle();
  if (p.verify) p.print(p.verified[0]!);
  return 0;
}

function tolerantly<T>(tolerant: boolean, find: () => T): T | undefined {
  try {
    return find();
  } catch (error) {
    if (tolerant && error instanceof GitError) return undefined;
    throw error;
  }
}

const REV_FLAGS =
  /^-(n\d*|\d+)$|^--(all|bisect|branches|cherry|cherry-pick|date-order|dense|disk-usage|first-parent|full-history|glob|header|ignore-missing|left-right|max-age|max-count|merges|min-age|no-merges|not|objects|parents|pretty|remotes|reverse|since|skip|sparse|tags|topo-order|until|after|before|author|committer|grep|cc|children|remove-empty)(=.*)?$/;

function gitPath(cli: Cli, path: ByteString, shownDir: ByteString): ByteString {
  const gitDir = shownDir === "." ? "" : `${shownDir}/`;
  const { env } = cli;
  if (path === "index" && env.get("GIT_INDEX_FILE") !== undefined) {
    return env.get("GIT_INDEX_FILE")!;
  }
  if (path === "info/grafts" && env.get("GIT_GRAFT_FILE") !== undefined) {
    return env.get("GIT_GRAFT_FILE")!;
  }
  const objects = env.get("GIT_OBJECT_DIRECTORY");
  if (objects !== undefined && (path === "objects" || path.startsWith("objects/"))) {
    return objects + path.slice(7);
  }
  const hooks = cli.config.get("core.hookspath");
  if (hooks !== undefined && (path === "hooks" || path.startsWith("hooks/"))) {
    return hooks + path.slice(5);
  }
  const { paths } = cli.repo;
  if (paths.gitDir !== paths.commonDir) {
    const shared =
      !(/^(HEAD|index|logs\/HEAD|[A-Z_]+|config\.worktree|refs\/(bisect|worktree|rewritten).*|logs\/refs\/(bisect|worktree|rewritten).*|info\/sparse-checkout|modules.*)(\.lock)?$/
        .test(path));
    return shared ? `${paths.commonDir}/${path}` : `${gitDir}${path}`;
  }
  return `${gitDir}${path}`;
}
