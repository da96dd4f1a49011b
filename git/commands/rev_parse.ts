/**
 * `rev-parse`: names of revisions and options for scripts.
 *
 * @module
 */
import { type ByteString, shellQuote } from "../_bytes.ts";
import {
  baseName,
  directoryName,
  exists,
  normalisePath,
  realPath,
  relativePath,
} from "../_files.ts";
import { holdsRepository, readGitFile } from "../repository/git_directory.ts";
import { unlessFailing } from "../errors.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { MODE_GITLINK } from "../objects/objects.ts";
import { shortenRef } from "../refs/ref_filter.ts";
import { prettyRef } from "../refs/refspec.ts";
import { LOCAL_VARIABLES, Repository } from "../repository.ts";
import { discoverRepository } from "../repository/discovery.ts";
import { abbreviate, refsCalled, spellOutBranch } from "../revision.ts";
import { parseRevs } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { hasWildcard } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import { optionTable } from "./_option_table.ts";
import { timeArgument } from "../verbs/time_arguments.ts";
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

/** The kinds of output that options can leave out. An answer to a question is always shown. */
type Kind = "answer" | "flag" | "revision" | "walk-flag" | "word";

/** How items are written. An option affects only the items after it. */
interface Style {
  readonly hidden: readonly Kind[];
  readonly isQuoted: boolean;
  readonly isInverted: boolean;
  readonly naming: "id" | "typed" | "full" | "strict" | "loose";
  readonly digits?: number;
}

/** A piece of output, in the style that held at its place. */
interface Item {
  readonly kind: Kind;
  readonly value: ByteString | Revision;
  readonly style: Style;
  /** Whether it comes from `--default`. */
  readonly isDefault?: boolean;
}

/** A command line as a list of items. Nothing is printed until all are known. */
class Transcript {
  readonly #cli: Cli;
  readonly items: Item[] = [];
  style: Style = { hidden: [], isQuoted: false, isInverted: false, naming: "id" };
  /** The place of `--verify` among the items. */
  verifiesFrom: number | undefined;
  quiet = false;
  prefix: ByteString = "";
  pathFormat: ByteString | undefined;
  excludes: ByteString[] = [];

  constructor(cli: Cli) {
    this.#cli = cli;
  }

  restyle(change: Partial<Style>): void {
    this.style = { ...this.style, ...change };
  }

  hide(...kinds: Kind[]): void {
    this.restyle({ hidden: [...this.style.hidden, ...kinds] });
  }

  add(kind: Kind, value: Item["value"], isDefault = false): void {
    this.items.push({ kind, value, style: this.style, isDefault });
  }

  put(answer: ByteString | boolean): void {
    this.add("answer", String(answer));
  }

  path(path: ByteString | undefined): void {
    if (path === undefined) return;
    if (this.pathFormat === undefined) return this.put(path);

    const absolute = realPath(normalisePath(this.#cli.fileArgument(path)));
    const relative = relativePath(this.#cli.startDirectory, absolute).replace(
      /(?<=^\.|\.\.)$/,
      "/",
    );
    this.put(this.pathFormat === "absolute" ? absolute : relative);
  }

  /** The refs of `--all`, `--tags` and the like. */
  refs(option: ByteString, negative = false): void {
    const shortens = this.style.naming === "typed" && !/^--(all|glob)/.test(option);
    for (const { id, name } of parseRevs(this.#cli, [...this.excludes.splice(0), option]).include) {
      // A walk also starts from the `HEAD` of each worktree, which this command leaves out.
      if (name.startsWith("refs/")) {
        this.add("revision", { negative, id, name: shortens ? prettyRef(name) : name });
      }
    }
  }
}

/** Moves the default to where the revisions would end, or drops it if there is a revision. */
function placeDefault(items: readonly Item[], finalStyle: Style): Item[] {
  const at = items.findLastIndex(({ isDefault }) => isDefault);
  const next = items.slice(at + 1).find(({ kind }) => kind === "revision" || kind === "word");
  const given = items.filter(({ isDefault }) => !isDefault);
  if (at < 0 || next?.kind === "revision") return given;
  return given.toSpliced(next ? given.indexOf(next) : given.length, 0, {
    ...items[at]!,
    style: next?.style ?? finalStyle,
  });
}

/** The full name of the one ref that a revision names. */
function refNamed(cli: Cli, name: ByteString): ByteString | undefined {
  const { repo } = cli;
  const refs = refsCalled(repo, spellOutBranch(repo, name.replace(/^HEAD(?=@\{[uUpP])/, "")));
  const isUnclear = refs.length > 1 && repo.config.bool("core.warnambiguousrefs", true);
  if (isUnclear) cli.error(`Several refs are named '${name}'`);
  return isUnclear
    ? undefined
    : refs.map((ref) => repo.refs.resolve(ref.name)?.target ?? ref.name)[0];
}

function spell(
  cli: Cli,
  { id, name }: Revision,
  { naming, digits = id.length }: Style,
): ByteString | undefined {
  const shortened = (ref: ByteString | undefined) =>
    ref && shortenRef(cli.repo, ref, naming === "strict");
  const spellings = {
    full: () => refNamed(cli, name!),
    id: () => abbreviate(cli.repo, id, digits),
    loose: () => shortened(refNamed(cli, name!)),
    strict: () => shortened(refNamed(cli, name!)),
    typed: () => name,
  };
  return spellings[name === undefined ? "id" : naming]();
}

function render(cli: Cli, items: readonly Item[]): ByteString {
  return items.filter(({ kind, style }) => !style.hidden.includes(kind)).map(({ value, style }) => {
    const [sign, text] = typeof value === "string"
      ? ["", value]
      : [value.negative === style.isInverted ? "" : "^", spell(cli, value, style)];
    if (text === undefined) return "";
    return style.isQuoted ? `${sign}${shellQuote(text)} ` : `${sign}${text}\n`;
  }).join("");
}

function oneOf<T extends string>(option: string, value: ByteString, ...choices: T[]): T {
  return choices.includes(value as T) ? value as T : die(`${option} has no mode '${value}'`);
}

const WITH_VALUE = /^(--(git-path|default|prefix|glob|exclude|resolve-git-dir)|-n)$/;
const OPTIONS = optionTable<Transcript>({
  "--abbrev-ref": (p, { cli, name, inline }) => {
    const usual = cli.config.bool("core.warnambiguousrefs", true) ? "strict" : "loose";
    p.restyle({ naming: oneOf(name, inline ?? usual, "strict", "loose") });
  },
  "--default": (p, { cli, value }) => {
    const name = value();
    const id = unlessFailing(() => cli.tryRevision(name));
    if (id !== undefined) p.add("revision", { negative: false, id, name }, true);
  },
  "--flags": (p) => p.hide("word"),
  "--no-flags": (p) => p.hide("flag", "walk-flag"),
  "--no-revs": (p) => p.hide("revision", "walk-flag"),
  "--not": (p) => p.restyle({ isInverted: !p.style.isInverted }),
  "--prefix": (p, { cli, value }) => cli.prefix = p.prefix = value(),
  "-q --quiet": (p) => p.quiet = true,
  "--revs-only": (p) => p.hide("flag", "word"),
  "--short": (p, { cli, inline }) => {
    p.verifiesFrom ??= p.items.length;
    p.restyle({ digits: inline === undefined ? cli.abbrevLength : Number(inline) });
  },
  "--sq": (p) => p.restyle({ isQuoted: true }),
  "--symbolic": (p) => p.restyle({ naming: "typed" }),
  "--symbolic-full-name": (p) => {
    if (p.style.naming === "id" || p.style.naming === "typed") p.restyle({ naming: "full" });
  },
  "--verify": (p) => p.verifiesFrom ??= p.items.length,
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
  "--since --after": (p, { cli, value }) =>
    p.add("walk-flag", `--max-age=${timeArgument(cli, value())}`),
  "--until --before": (p, { cli, value }) =>
    p.add("walk-flag", `--min-age=${timeArgument(cli, value())}`),
  "--local-env-vars": (p) => LOCAL_VARIABLES.forEach((name) => p.put(name)),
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
  "--show-toplevel": (p, { cli }) => p.path(cli.demandWorkTree()),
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

/** The sets of revisions that operands determine. Each may depend on those before it. */
const TERMS = ["object", "left", "right", "bases", "parents"] as const;
type Term = typeof TERMS[number];

/** The notations of gitrevisions(7), as the terms that each includes and excludes. */
const NOTATIONS: readonly { form: RegExp; include: Term[]; exclude: Term[] }[] = [
  {
    form: /^(?!\.\.$)(?<left>(?:(?!\.\.(?!\/)).)*)\.\.(?!\/|\.(?!\/))(?<right>.*)$/s,
    include: ["right"],
    exclude: ["left"],
  },
  {
    form: /^(?<left>(?:(?!\.\.(?!\/)).)*)\.\.\.(?!\/)(?<right>.*)$/s,
    include: ["right", "left"],
    exclude: ["bases"],
  },
  { form: /^(?<left>.+)\^(?:!|-(?<nth>\d*))$/s, include: ["left"], exclude: ["parents"] },
  { form: /^(?<left>.+)\^@$/s, include: ["parents"], exclude: [] },
  { form: /^\^(?<left>.+)$/s, include: [], exclude: ["left"] },
  { form: /^(?<left>[^^].*)$/s, include: ["object"], exclude: [] },
];

type Members = Omit<Revision, "negative">[] | undefined;

/** Evaluates terms for some operands. A term is `undefined` if it names nothing. */
function termsOf(
  cli: Cli,
  { left = "", right = "", nth }: Record<string, ByteString>,
  { naming }: Style,
): Record<Term, () => Members> {
  // Each operand is resolved once, so that an ambiguous name is reported once.
  const ends: ObjectId[] = [];
  const resolve = (name: ByteString, prefersCommit: boolean): Members => {
    const id = cli.tryRevision(name, prefersCommit ? { prefer: "committish" } : {});
    if (id === undefined) return undefined;
    ends.push(id);
    return [{ id, name }];
  };

  return {
    bases() {
      const [a, b] = ends.map((id) => cli.tryCommit(id));
      return (a && b ? mergeBases(cli.repo.objects, a, [b]) : []).map((id) => ({
        id,
        name: undefined,
      }));
    },
    left: () => resolve(left || "HEAD", true),
    object: () => resolve(left, false),
    parents() {
      const commit = cli.tryCommit(left);
      if (commit === undefined) return undefined;

      const isNamed = naming === "typed" || naming === "full";
      const all = commitLinks(cli.repo.objects, commit).parents.map((id, i) => ({
        id,
        name: isNamed ? `${left}^${i + 1}` : undefined,
      }));
      const chosen = all[Number(nth || 1) - 1];
      return nth === undefined ? all : chosen && [chosen];
    },
    right: () => resolve(right || "HEAD", true),
  };
}

/** Expands a word by the first notation whose terms all have a value. */
function revisionsOf(cli: Cli, word: ByteString, style: Style): Revision[] | undefined {
  for (const { form, include, exclude } of NOTATIONS) {
    const operands = form.exec(word)?.groups;
    if (operands === undefined) continue;

    const terms = termsOf(cli, operands, style);
    const values: Partial<Record<Term, Members>> = {};
    const used = [...include, ...exclude];
    const isComplete = TERMS.filter((term) => used.includes(term)).every((term) => {
      values[term] = terms[term]();
      return values[term] !== undefined;
    });
    if (!isComplete) continue;

    return used.flatMap((term) =>
      values[term]!.map((member) => ({ ...member, negative: exclude.includes(term) }))
    );
  }
  return undefined;
}

/** Notes options and revisions, and returns the words from the first that is neither. */
function transcribe(cli: Cli, transcript: Transcript, [...words]: ByteString[]): ByteString[] {
  let takesOptions = true;
  while (words.length > 0 && words[0] !== "--") {
    const word = words.shift()!;
    if (!takesOptions || !/^-./.test(word)) {
      const find = () => revisionsOf(cli, word, transcript.style);
      const revisions = transcript.quiet && transcript.verifiesFrom !== undefined
        ? unlessFailing(find)
        : find();
      if (revisions === undefined) return [word, ...words];
      for (const revision of revisions) transcript.add("revision", revision);
    } else if (word === "--end-of-options") {
      takesOptions = false;
      transcript.add("word", word);
    } else {
      const unknown = OPTIONS(cli, transcript, [
        word,
        ...words.splice(0, WITH_VALUE.test(word) ? 1 : 0),
      ]);
      for (const flag of unknown) transcript.add(REV_FLAGS.test(word) ? "walk-flag" : "flag", flag);
    }
  }
  return words;
}

/** Notes the words after the revisions. Without `--`, the first must be a file or a pattern. */
function transcribePaths(cli: Cli, transcript: Transcript, [first, ...others]: ByteString[]): void {
  const { prefix, style } = transcript;
  if (first === undefined) return;
  if (first !== "--" && others.includes("--")) die(`bad revision '${first}'`);

  transcript.add("word", first === "--" ? first : prefix + first);
  const isPlausible = first === "--" || style.hidden.includes("word") || hasWildcard(first) ||
    exists(cli.fileArgument(prefix + first));
  if (!isPlausible) cli.revision(first);
  for (const path of others) transcript.add("word", prefix + path);
}

/** The only revision after `--verify`, or without any, the default. */
function soleRevision({ items, verifiesFrom, style }: Transcript): Item | undefined {
  const named = items.slice(verifiesFrom).filter(({ kind, isDefault }) =>
    kind === "revision" && !isDefault
  );
  const [sole = items.findLast(({ isDefault }) => isDefault), rival] = named;
  return sole && !rival ? { ...sole, style } : undefined;
}

/** `git rev-parse` */
export function run(cli: Cli, [...args]: ByteString[]): number {
  if (args[0] === "--sq-quote") {
    cli.out(`${args.slice(1).map((word) => ` ${shellQuote(word)}`).join("")}\n`);
    return 0;
  }
  if (args[0] === "--parseopt") return parseScriptOptions(cli, args.slice(1));
  if (args[0] !== "--local-env-vars" && args[0] !== "--resolve-git-dir") void cli.repo;

  const transcript = new Transcript(cli);
  let paths: ByteString[];
  try {
    paths = transcribe(cli, transcript, args);
    if (transcript.verifiesFrom === undefined) transcribePaths(cli, transcript, paths);
  } finally {
    // Scripts read the answers that come before a failure.
    const { items, style, verifiesFrom } = transcript;
    const shown = verifiesFrom === undefined
      ? placeDefault(items, style)
      : items.filter(({ kind, isDefault }, at) =>
        kind === "answer" || (at < verifiesFrom && !isDefault)
      );
    cli.out(render(cli, shown));
  }
  if (transcript.verifiesFrom === undefined) return 0;

  const sole = (paths[0] ?? "--") === "--" ? soleRevision(transcript) : undefined;
  if (sole === undefined) {
    return transcript.quiet ? 1 : die("The arguments do not name exactly one object");
  }
  cli.out(render(cli, [sole]));
  return 0;
}

const REV_FLAGS =
  /^-(n\d*|\d+)$|^--(all|bisect|branches|cherry|cherry-pick|date-order|dense|disk-usage|first-parent|full-history|glob|header|ignore-missing|left-right|max-age|max-count|merges|min-age|no-merges|not|objects|parents|pretty|remotes|reverse|since|skip|sparse|tags|topo-order|until|after|before|author|committer|grep|cc|children|remove-empty)(=.*)?$/;

/** The files of which each worktree has its own (gitrepository-layout). */
const PER_WORKTREE =
  /^(?:[A-Z_]+|config\.worktree|index|info\/sparse-checkout|logs\/HEAD|modules.*|(?:logs\/)?refs\/(?:bisect|rewritten|worktree).*)(?:\.lock)?$/;

/** Treats the Git directory as a table of mounts, in which some parts lie elsewhere. */
function gitPath({ env, config, repo }: Cli, path: ByteString, shownDir: ByteString): ByteString {
  const { gitDir, commonDir } = repo.paths;
  const home = gitDir === commonDir || PER_WORKTREE.test(path) ? shownDir : commonDir;
  const mounts = Object.entries({
    "hooks": config.get("core.hookspath"),
    "index": env.get("GIT_INDEX_FILE"),
    "info/grafts": env.get("GIT_GRAFT_FILE"),
    "objects": env.get("GIT_OBJECT_DIRECTORY"),
  });

  const [point, place] =
    mounts.find(([point, place]) => place !== undefined && `${path}/`.startsWith(`${point}/`)) ??
      ["", home === "." ? "" : `${home}/`];
  return place + path.slice(point.length);
}
