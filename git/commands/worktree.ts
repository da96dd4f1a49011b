/**
 * `git worktree`.
 *
 * @module
 */
import { type ByteString, decodeText, joinLines } from "../_bytes.ts";
import {
  absolutePath,
  baseName,
  exists,
  isDirectory,
  joinPath,
  listDirectory,
  makeDirectories,
  nativePath,
  readTextIfAny,
  realPath,
  removeEmptyDirectory,
  removeFile,
  removeTree,
  stat,
  writeFile,
} from "../_files.ts";
import { OTHER_REPOSITORY } from "../repository.ts";
import { spellOutBranch } from "../revision.ts";
import { branchStart, configuredTrack, createBranch } from "../verbs/create_branch.ts";
import { completeCheckout } from "../verbs/lfs.ts";
import { idAndSubject } from "../verbs/switch_messages.ts";
import { die, withExitCode } from "../verbs/context.ts";
import { resetTo } from "../verbs/reset.ts";
import { guessRemote } from "../verbs/switch.ts";
import { listWorktrees, type WorktreeInfo } from "../worktree/worktree_list.ts";
import { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  subcommandError,
  usageError,
} from "../verbs/option_parser.ts";
import { expiryTime } from "../verbs/time_arguments.ts";
import { trackOption } from "./_switch_options.ts";
import { refuseObstacles } from "./_worktree_state.ts";
import {
  claimedGitDir,
  establish,
  freeGitDir,
  type Pairing,
  pointersOf,
  registryOf,
} from "./_worktree_links.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { demand, surveyBranch } from "../verbs/refs/branch_survey.ts";
import { reason } from "../lock_file.ts";

const USAGE = "git worktree add [options] PATH [COMMIT]\n" +
  "       git worktree (remove | lock | unlock) [options] WORKTREE\n" +
  "       git worktree move WORKTREE PATH\n" +
  "       git worktree (list | prune) [options]\n" +
  "       git worktree repair [PATH...]";

/** The worktree that a path, or the end of one, names. */
function worktreeNamed(cli: Cli, name: ByteString): WorktreeInfo | undefined {
  const all = listWorktrees(cli.repo);
  const full = realPath(absolutePath(cli.fileArgument(name)));
  const exact = all.find((one) => realPath(one.path) === full);
  if (exact !== undefined) return exact;
  const plain = name.replace(/\/+$/, "");
  const ends = all.filter((one) => one.path.endsWith(`/${plain}`));
  return ends.length === 1 ? ends[0] : undefined;
}

/** The reason that git-worktree documents for the output of `list --porcelain`. */
const FOLDER_IS_GONE = "gitdir file points to non-existent location";

/** Returns the test for linked worktrees that are gone, unlocked, and unused since `--expire`. */
function abandonment(cli: Cli, o: Options): (worktree: WorktreeInfo) => boolean {
  const cutoffMs = expiryTime(cli, o.text("expire") ?? "now") * 1000;
  return ({ id, path, gitDir, locked }) =>
    id !== undefined && !exists(`${path}/.git`) && locked === undefined &&
    (stat(`${gitDir}/index`)?.mtime?.getTime() ?? 0) <= cutoffMs;
}

/** Where a new worktree starts: at `start`, on `branch` if there is one. */
function chooseStart(
  cli: Cli,
  o: Options,
  path: ByteString,
): { start: ByteString; branch?: ByteString; creates?: true } {
  const given = o.rest[1];
  const start = spellOutBranch(cli.repo, given === "-" ? "@{-1}" : given ?? "HEAD");
  const named = o.text("b") ?? o.text("B");
  if (named !== undefined) return { start, branch: named, creates: true };
  if (o.flag("detach")) return { start };
  const branch = given === undefined ? baseName(path) : start;
  if (cli.repo.refs.id(`refs/heads/${branch}`) !== undefined) return { start: branch, branch };
  const guesses = given === undefined
    ? o.toggle("guess-remote") ?? cli.config.bool("worktree.guessremote")
    : cli.tryRevision(start) === undefined;
  const remote = guesses ? guessRemote(cli, branch) : undefined;
  return given === undefined || remote !== undefined
    ? { start: remote ?? start, branch, creates: true }
    : { start };
}

/** Deletes folders of worktrees, and the registry if that leaves it empty. */
function discard(cli: Cli, paths: readonly ByteString[]): void {
  for (const path of paths) removeTree(path);
  removeEmptyDirectory(registryOf(cli));
}

/** Returns the Git directories that must be discarded before a worktree can take a path. */
function predecessorsAt(cli: Cli, o: Options, path: ByteString, shown: ByteString): ByteString[] {
  const isVacant = isDirectory(path) ? listDirectory(path).length === 0 : !exists(path);
  const known = isVacant ? listWorktrees(cli.repo) : die(`'${shown}' already exists`);

  const predecessors = known.filter((tree) => realPath(tree.path) === realPath(path));
  for (const tree of predecessors) refuseObstacles(cli, "replace", tree, o.count("force"));
  return predecessors.map(({ gitDir }) => gitDir);
}

const ADD_OPTIONS: OptionSpecs = [
  { names: ["b"], kind: "value" },
  { names: ["B"], kind: "value" },
  { names: ["checkout"] },
  { names: ["d", "detach"] },
  { names: ["f", "force"], kind: "count" },
  { names: ["guess-remote"] },
  { names: ["lock"] },
  { names: ["orphan"], unread: "refused" },
  { names: ["q", "quiet"] },
  { names: ["reason"], kind: "value" },
  { names: ["track"] },
];

/** A worktree as it is to be. Drawing it up changes nothing. */
interface Blueprint {
  readonly place: ByteString;
  readonly commit: ObjectId;
  /** Its branch, unless it is detached. */
  readonly ref: ByteString | undefined;
  /** Makes that branch, if it is new. */
  readonly makeBranch: (() => void) | undefined;
  /** The reason of a lasting lock. */
  readonly lock: ByteString | undefined;
  readonly hasFiles: boolean;
}

/** The exit code for a branch that cannot be made. */
const BAD_BRANCH = 255;

function blueprintOf(cli: Cli, o: Options, place: ByteString): Blueprint {
  const { start, branch, creates } = chooseStart(cli, o, place);
  const survey = branch === undefined ? undefined : surveyBranch(cli.repo, branch);
  if (survey) demand(survey, { idle: !o.flag("force") && !o.given("b") });

  const makeBranch = () => {
    try {
      const track = trackOption(o, configuredTrack(cli.config));
      createBranch(cli, branch!, start, {
        force: o.given("B"),
        reflog: false,
        quiet: o.flag("quiet"),
        track,
      });
    } catch (error) {
      throw withExitCode(error, BAD_BRANCH);
    }
  };
  return {
    place,
    ref: survey?.ref,
    makeBranch: creates && makeBranch,
    hasFiles: !o.negated("checkout"),
    lock: o.flag("lock") ? o.text("reason") ?? "added with --lock" : undefined,
    commit: creates ? startOfNewBranch(cli, start) : cli.tryCommit(survey?.ref ?? start) ??
      die(`Cannot find a branch or commit named '${start}'`),
  };
}

function startOfNewBranch(cli: Cli, start: ByteString): ObjectId {
  try {
    return branchStart(cli, start, configuredTrack(cli.config)).commit;
  } catch (error) {
    throw withExitCode(error, BAD_BRANCH);
  }
}

/** Builds a worktree, which is locked against pruning until it is whole. */
async function build(cli: Cli, { place, commit, ref, lock, hasFiles }: Blueprint): Promise<void> {
  makeDirectories(place);
  const pair = { path: realPath(place), gitDir: freeGitDir(cli, place) };
  establish(cli, pair, lock ?? "being added");

  using cleanup = new DisposableStack();
  const inner = cleanup.adopt(new Cli(), (inner) => inner.close());
  inner.adopt(cli.repo.openAt(decodeText(pair.path)));
  const { refs } = inner.reopen();
  if (ref === undefined) refs.update({ name: "HEAD", newId: commit, noDeref: true });
  else refs.setSymbolic("HEAD", ref, "");

  if (hasFiles) {
    resetTo(inner, "hard");
    await completeCheckout(inner);
  }
  if (lock === undefined) removeFile(`${pair.gitDir}/locked`);
}

/** Tells the user and the hook of a new worktree; returns the exit code. */
function announce(cli: Cli, { place, commit, ref, hasFiles }: Blueprint, isQuiet: boolean): number {
  if (!isQuiet) cli.err(`Added the worktree '${place}' on ${ref ?? "a detached HEAD"}\n`);
  if (!hasFiles) return 0;

  if (!isQuiet) cli.out(`HEAD is now at ${idAndSubject(cli, commit)}\n`);
  return cli.runHook("post-checkout", [cli.repo.algorithm.zero, commit, "1"], {
    cwd: realPath(place),
    env: OTHER_REPOSITORY,
  });
}

async function add(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(cli, args, ADD_OPTIONS, USAGE);
  const [typed, , surplus] = o.rest;
  if (typed === undefined || surplus !== undefined) throw usageError("", USAGE);
  if (o.given("reason") && !o.flag("lock")) die("--reason works only with --lock");
  refuseTogether(o, "B", "b", "detach");

  const blueprint = blueprintOf(cli, o, absolutePath(cli.fileArgument(typed)));
  // As with Git, the branch stays even if the place turns out to be taken.
  blueprint.makeBranch?.();
  for (const gitDir of predecessorsAt(cli, o, blueprint.place, typed)) removeTree(gitDir);
  await build(cli, blueprint);
  return announce(cli, blueprint, o.flag("quiet"));
}

const LIST_OPTIONS: OptionSpecs = [
  { names: ["expire"], kind: "value" },
  { names: ["porcelain"] },
  { names: ["v", "verbose"] },
  { names: ["z"] },
];

/** The attributes of a worktree under their porcelain labels. A boolean attribute is "". */
type Attributes = Partial<
  Record<
    "worktree" | "bare" | "HEAD" | "branch" | "detached" | "locked" | "prunable",
    ByteString | undefined
  >
>;

function attributesOf(cli: Cli, info: WorktreeInfo, isAbandoned: boolean): Attributes {
  const { path, bare, head = cli.repo.algorithm.zero, branch, locked } = info;
  const checkout = { HEAD: head, ...branch === undefined ? { detached: "" } : { branch } };
  return {
    worktree: path,
    ...bare ? { bare: "" } : checkout,
    locked,
    prunable: isAbandoned ? FOLDER_IS_GONE : undefined,
  };
}

/** Spells each attribute that is set: by `withValue` if it has a value, else by `alone`. */
function spell(
  attributes: Attributes,
  alone: (label: string) => string,
  withValue: (label: string, value: ByteString) => string,
): ByteString {
  return Object.entries(attributes).filter(([, value]) => value !== undefined)
    .map(([label, value]) => value ? withValue(label, value) : alone(label)).join("");
}

function asRecords(rows: Attributes[], end: string): ByteString {
  return rows.map((row) =>
    spell(row, (label) => label + end, (label, value) => `${label} ${value}${end}`) + end
  ).join("");
}

function aligned(column: ByteString[]): ByteString[] {
  const width = Math.max(...column.map(({ length }) => length));
  return column.map((cell) => cell.padEnd(width));
}

/** Builds the table column by column. */
function asTable(cli: Cli, rows: Attributes[], isVerbose: boolean): ByteString {
  const brief = (label: string) => ` ${label}`;
  const explained = (label: string, value: ByteString) => `\n\t${label}: ${value}`;

  const paths = aligned(rows.map(({ worktree }) => worktree!));
  const ids = aligned(rows.map(({ HEAD }) => cli.abbrev(HEAD ?? cli.repo.algorithm.zero)));
  const branches = rows.map(({ branch }) =>
    branch ? `[${branch.replace(/^refs\/heads\//, "")}]` : "(detached HEAD)"
  );
  const checkouts = rows.map(({ HEAD }, i) => HEAD ? `${ids[i]} ${branches[i]}` : "(bare)");
  const remarks = rows.map(({ locked, prunable }) =>
    spell({ locked, prunable }, brief, isVerbose ? explained : brief)
  );
  return joinLines(paths.map((path, i) => `${path}  ${checkouts[i]}${remarks[i]}`));
}

function list(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, LIST_OPTIONS, USAGE);
  const isPorcelain = o.flag("porcelain");
  if (o.flag(isPorcelain ? "verbose" : "z")) {
    die("-z works only with --porcelain, and --verbose only without it");
  }

  const isAbandoned = abandonment(cli, o);
  const rows = listWorktrees(cli.repo).map((info) => attributesOf(cli, info, isAbandoned(info)));
  const linked = rows.splice(1).sort((a, b) => a.worktree! < b.worktree! ? -1 : 1);
  rows.push(...linked);

  cli.out(
    isPorcelain
      ? asRecords(rows, o.flag("z") ? "\0" : "\n")
      : asTable(cli, rows, o.flag("verbose")),
  );
  return 0;
}

function prune(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [
    { names: ["n", "dry-run"] },
    { names: ["expire"], kind: "value" },
    { names: ["v", "verbose"] },
  ], USAGE);
  const root = registryOf(cli);
  const isAbandoned = abandonment(cli, o);
  const living = new Set(
    listWorktrees(cli.repo).filter((tree) => !isAbandoned(tree)).map(({ id }) => id),
  );

  // A worktree that is being added has its lock before it can be listed.
  const leftovers = listDirectory(root).map(({ name }) => name)
    .filter((name) => !living.has(name) && !exists(`${root}/${name}/locked`));
  if (o.lastOf("dry-run", "verbose")) {
    cli.err(
      joinLines(leftovers.map((name) => `Forgetting worktrees/${name}, which has no worktree`)),
    );
  }
  if (!o.flag("dry-run")) discard(cli, leftovers.map((name) => `${root}/${name}`));
  return 0;
}

/** A subcommand that changes the worktree which its first operand names. */
interface Change {
  readonly options: OptionSpecs;
  readonly operands: number;
  apply(worktree: WorktreeInfo, cli: Cli, o: Options): void;
}

function relocate({ path, gitDir }: WorktreeInfo, cli: Cli, o: Options): void {
  const named = absolutePath(cli.fileArgument(o.rest[1]!));
  const target = isDirectory(named) ? joinPath(named, baseName(path)) : named;
  const predecessors = predecessorsAt(cli, o, target, target === named ? o.rest[1]! : target);

  try {
    Deno.renameSync(nativePath(path), nativePath(target));
  } catch (error) {
    die(`Cannot move '${path}' to '${target}': ${reason(error)}`);
  }
  for (const pointer of pointersOf({ path: realPath(target), gitDir })) writeFile(...pointer);
  discard(cli, predecessors);
}

const FORCE: OptionSpecs = [{ names: ["f", "force"], kind: "count" }];

const CHANGES = {
  lock: {
    options: [{ names: ["reason"], kind: "value" }],
    operands: 1,
    apply: ({ gitDir }, _, o) =>
      writeFile(`${gitDir}/locked`, o.text("reason")?.concat("\n") ?? ""),
  },
  move: { options: FORCE, operands: 2, apply: relocate },
  remove: {
    options: FORCE,
    operands: 1,
    apply: ({ path, gitDir }, cli) => discard(cli, [path, gitDir]),
  },
  unlock: { options: [], operands: 1, apply: ({ gitDir }) => removeFile(`${gitDir}/locked`) },
} satisfies Record<string, Change>;

function change(cli: Cli, operation: keyof typeof CHANGES, args: ByteString[]): number {
  const { options, operands, apply }: Change = CHANGES[operation];
  const o = parseOptions(cli, args, options, USAGE);
  if (o.rest.length !== operands) throw usageError("", USAGE);

  const worktree = worktreeNamed(cli, o.rest[0]!) ?? die(`There is no worktree '${o.rest[0]}'`);
  refuseObstacles(cli, operation, worktree, o.count("force"));
  apply(worktree, cli, o);
  return 0;
}

/**
 * Works out which folder belongs to each Git directory, and rewrites the pointers that disagree.
 */
function repair(cli: Cli, args: ByteString[]): number {
  const { rest } = parseOptions(cli, args, [], USAGE);
  const [main, ...linked] = listWorktrees(cli.repo);
  const folders = new Map(linked.map(({ gitDir, path }) => [realPath(gitDir), realPath(path)]));

  const known = new Set([main!.path, ...folders.values()]);
  const claims = (rest.length > 0 ? rest : [cli.repo.paths.workTree ?? main!.path])
    .map((name) => realPath(absolutePath(cli.fileArgument(name))))
    .filter((path) => !known.has(path))
    .map((path) => ({ path, gitDir: claimedGitDir(cli, path) }));
  for (const { path, gitDir } of claims) if (gitDir) folders.set(gitDir, path);

  const pairs = Array.from(folders, ([gitDir, path]) => ({ gitDir, path })).filter(({ path }) =>
    exists(path)
  );
  const canPoint = ({ path }: Pairing) => isDirectory(path) && !isDirectory(`${path}/.git`);
  for (const [file, text] of pairs.filter(canPoint).flatMap(pointersOf)) {
    if (readTextIfAny(file) === text) continue;
    writeFile(file, text);
    cli.err(`Corrected the path in ${file}\n`);
  }

  const strangers = [
    ...claims.filter(({ gitDir }) => !gitDir),
    ...pairs.filter((pair) => !canPoint(pair)),
  ];
  for (const { path } of strangers) {
    cli.error(`Cannot repair '${path}': it is not a folder with a .git file of this repository`);
  }
  return strangers.length === 0 ? 0 : 1;
}

/** `git worktree` */
export function run(cli: Cli, args: ByteString[]): number | Promise<number> {
  const [word, ...rest] = args;
  switch (word) {
    case "add":
      return add(cli, rest);
    case "list":
      return list(cli, rest);
    case "lock":
    case "move":
    case "remove":
    case "unlock":
      return change(cli, word, rest);
    case "prune":
      return prune(cli, rest);
    case "repair":
      return repair(cli, rest);
    case "-h":
      cli.out(`usage: ${USAGE}\n`);
      return 129;
    default:
      throw subcommandError(word, USAGE);
  }
}
