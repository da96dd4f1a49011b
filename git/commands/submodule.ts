/**
 * `git submodule`: adds, updates and inspects submodules.
 *
 * @module
 */
import { type ByteString, shellQuote, trimSpace } from "../_bytes.ts";
import { exists, isDirectory, listDirectory, makeDirectories } from "../_files.ts";
import { runChild, shellCommand } from "../system/program.ts";
import { writeSettings } from "../config.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { MODE_GITLINK } from "../objects/objects.ts";
import { OTHER_REPOSITORY, type Repository } from "../repository.ts";
import { diffIndexWorktree, diffTreeIndex, submoduleHead } from "../worktree/status.ts";
import {
  absorbSubmodule,
  isActiveSubmodule,
  isPopulated,
  isSubmoduleName,
  openSubmodule,
  removeSubmoduleSection,
  resolveSubmoduleUrl,
  reviveSubmodule,
  type Submodule,
  submoduleGitDir,
  submoduleHasChanges,
  submoduleWorktree,
} from "../worktree/submodules.ts";
import { ignoreRulesOf } from "../worktree/status.ts";
import { defaultRemoteName } from "../transport/remote.ts";
import { treeArgument } from "../verbs/head_tree.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { stageFiles } from "../verbs/stage.ts";
import { submoduleSummary } from "../verbs/submodule_summary.ts";
import { cloneDirectory } from "../verbs/clone.ts";
import { die, Exit, withExitCode } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  usageError,
} from "../verbs/option_parser.ts";
import {
  bringUpToDate,
  type Gitlink,
  initSubmodules,
  isWanted,
  obtainRepository,
  Superproject,
  untilFirst,
} from "./_superproject.ts";
import { peelTo } from "../objects/object_store.ts";
import { walkCommits } from "../rev_list.ts";
import { isAncestor } from "../merge_base.ts";
import { unlessFailing } from "../errors.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

const USAGE = "git submodule [--quiet] add [options] URL [PATH]\n" +
  "       git submodule [--quiet] (status | init | update | deinit | sync) [options] " +
  "[PATH...]\n       git submodule [--quiet] (summary | absorbgitdirs) [options] [PATH...]\n" +
  "       git submodule [--quiet] (set-branch | set-url) [options] PATH [URL]\n" +
  "       git submodule [--quiet] foreach [--recursive] COMMAND";

/** In Git this command is a shell script, whose usage errors exit with 1. */
function usage(): Exit {
  return new Exit(1, `usage: ${USAGE}\n`);
}

/** Parses options, and fails with the exit code of that script. */
function parseWords(
  cli: Cli,
  args: ByteString[],
  spec: OptionSpecs,
  stopAtArgument: boolean,
): Options {
  try {
    return parseOptions(cli, args, spec, USAGE, { stopAtArgument });
  } catch (error) {
    throw error instanceof Exit && error.text !== "" ? usage() : error;
  }
}

function mapped({ module, entry }: Gitlink): Submodule {
  return module ?? die(`no submodule mapping found in .gitmodules for path '${entry.path}'`);
}

/** The facts about a submodule that is to be added. */
interface Newcomer {
  readonly name: ByteString;
  readonly path: ByteString;
  /** The URL as it was typed, which goes into `.gitmodules`. */
  readonly address: ByteString;
  /** Where its repository comes from. */
  readonly origin: "its folder" | "an earlier submodule" | "a clone";
}

/**
 * Everything that speaks against a new submodule: at its place, in its URL, and in its declaration.
 */
function objectionsTo(
  { cli, o, repo }: Superproject,
  { name, path, address, origin }: Newcomer,
): string[] {
  const index = repo.readIndex();
  const isReadded = o.flag("force") && index.get(path)?.mode === MODE_GITLINK;

  return Object.entries({
    "something other than a repository with a commit is there": exists(path) &&
      (origin !== "its folder" || submoduleHead(path) === undefined),
    "the path is already tracked": !isReadded && (index.hasPath(path) || index.hasDirectory(path)),
    "a relative URL must begin with ./ or ../": !/^\.{0,2}\/|:/.test(address),
    "a relative URL works only at the top of the working tree": address[0] === "." &&
      cli.prefix !== "",
    [`'${name}' is not allowed as the name of a submodule`]: !isSubmoduleName(name),
    [`a repository is left from an earlier submodule '${name}' (pass --force to use it, or --name for a new one)`]:
      origin === "an earlier submodule" && !o.flag("force"),
    ".gitmodules is tracked, but missing from the working tree": index.hasPath(".gitmodules") &&
      !exists(".gitmodules"),
  }).flatMap(([text, holds]) => holds ? text : []);
}

function newcomerOf(
  { cli, o, repo }: Superproject,
  [address, place, surplus]: ByteString[],
): Newcomer {
  if (address === undefined || surplus !== undefined) throw usage();

  const path = cli.pathArgument(place ?? cloneDirectory(address, false));
  const name = o.text("name") ?? path;
  if (isPopulated(repo, path)) return { name, path, address, origin: "its folder" };

  const isLeftOver = isSubmoduleName(name) && exists(submoduleGitDir(repo, name));
  return { name, path, address, origin: isLeftOver ? "an earlier submodule" : "a clone" };
}

/** The steps that remain, by where the repository comes from. */
const LACKING: Record<Newcomer["origin"], ((top: Superproject, newcomer: Newcomer) => unknown)[]> =
  {
    "a clone": [download, checkOut, enrol],
    "an earlier submodule": [
      ({ repo }, newcomer) =>
        reviveSubmodule(repo, newcomer) || die(`The repository of '${newcomer.name}' is damaged`),
      checkOut,
      enrol,
    ],
    "its folder": [enrol],
  };

function download(top: Superproject, { name, path, address }: Newcomer): Promise<void> {
  return obtainRepository(top, name, path, resolveSubmoduleUrl(top.repo, address));
}

async function checkOut(top: Superproject, { path }: Newcomer): Promise<void> {
  const branch = top.o.text("branch");
  const start = branch ? ["-B", branch, `origin/${branch}`] : [];
  const { code } = await top.git(path, ["checkout", "-qf", ...start]);
  if (code !== 0) die(`Cannot check out the submodule '${path}'`);
}

/** Writes a new submodule's section in both files of settings, and stages it. */
function enrol({ o, repo, configFile }: Superproject, { name, path, address }: Newcomer): void {
  const isCovered = repo.config.has("submodule.active") && isActiveSubmodule(repo, { name, path });
  const sections = {
    ".gitmodules": { path, url: address, branch: o.text("branch") },
    [configFile]: {
      url: resolveSubmoduleUrl(repo, address),
      active: isCovered ? undefined : "true",
    },
  };

  for (const [file, section] of Object.entries(sections)) {
    const settings = Object.entries(section).filter(([, value]) => value).map((
      [key, value],
    ) => [`submodule.${name}.${key}`, value]);
    writeSettings(file, Object.fromEntries(settings));
  }
  repo.updateIndex((index) => stageFiles(repo, index, [path, ".gitmodules"], {}));
}

/** Brings about whatever a newcomer still lacks: a repository, files, and a declaration. */
async function add(top: Superproject, words: ByteString[]): Promise<void> {
  const newcomer = newcomerOf(top, words);
  const { path, origin } = newcomer;

  const objections = objectionsTo(top, newcomer);
  const isIgnored = !top.o.flag("force") &&
    ignoreRulesOf(top.repo, top.repo.readIndex()).isIgnored(path, exists(path));
  if (objections.length > 0) die(`Cannot add '${path}': ${objections.join("; ")}`);
  if (isIgnored) {
    throw new Exit(
      1,
      `An ignore rule matches '${path}'\nhint: Pass --force to add it all the same.\n`,
    );
  }

  try {
    for (const provide of LACKING[origin]) await provide(top, newcomer);
  } catch (error) {
    throw withExitCode(error, 128);
  }
  if (origin !== "a clone") top.cli.out(`Took the repository of '${path}' from ${origin}\n`);
}

/** Chooses the options with which `describe` can name a commit, by where the tags lie. */
function namingOptions({ refs, objects }: Repository, commit: ObjectId): string[] {
  const isAnnotated = new Map<ObjectId, boolean>();
  for (const { id } of refs.list("refs/tags/")) {
    const tagged = unlessFailing(() => peelTo(objects, id, "commit"));
    if (tagged && !isAnnotated.get(tagged)) isAnnotated.set(tagged, tagged !== id);
  }

  let followsTag = false;
  for (const { id } of isAnnotated.size > 0 ? walkCommits(objects, { include: [commit] }) : []) {
    if (isAnnotated.get(id)) return [];
    followsTag ||= isAnnotated.has(id);
  }
  if (followsTag) return ["--tags"];

  const precedesTag = [...isAnnotated.keys()].some((tagged) => isAncestor(objects, commit, tagged));
  return precedesTag ? ["--contains"] : ["--all", "--always"];
}

/** The name of a submodule's commit in brackets, or nothing if the submodule lacks it. */
async function describeIn(top: Superproject, path: ByteString, id: ObjectId): Promise<ByteString> {
  using inner = openSubmodule(top.repo, path)!;
  const options = unlessFailing(() => namingOptions(inner, id)) ?? [];

  const { code, out } = await top.git(path, ["describe", ...options, id], { capture: "both" });
  return code === 0 ? ` (${trimSpace(out)})` : "";
}

/** The sign and the commit of a line of `status`. Only a live submodule can say more about it. */
function standingOf(
  { repo, o }: Superproject,
  link: Gitlink,
): { sign: string; commit: ObjectId; isLive: boolean } {
  const { path, id, stage } = link.entry;
  const head = isActiveSubmodule(repo, mapped(link)) && stage === 0 &&
    submoduleHead(repo.worktreePath(path));
  return head
    ? { sign: head === id ? " " : "+", commit: o.flag("cached") ? id : head, isLive: true }
    : {
      sign: stage === 0 ? "-" : "U",
      commit: stage === 0 ? id : repo.algorithm.zero,
      isLive: false,
    };
}

async function showStatus(top: Superproject, paths: ByteString[]): Promise<void> {
  for (const link of top.list(paths)) {
    const { sign, commit, isLive } = standingOf(top, link);
    const name = isLive ? await describeIn(top, link.entry.path, commit) : "";
    top.say(`${sign}${commit} ${link.shown}${name}`);

    using inner = isLive ? top.enter(link.entry.path) : undefined;
    if (inner !== undefined) await showStatus(inner, []);
  }
}

/** Leaves an empty folder in a submodule's place. Its history is first moved to safety. */
function vacate(repo: Repository, module: Submodule): void {
  const folder = submoduleWorktree(repo, module.path);
  const settings = `${submoduleGitDir(repo, module.name)}/config`;
  makeDirectories(folder);
  absorbSubmodule(repo, module);

  if (exists(settings)) writeSettings(settings, { "core.worktree": undefined });
  const gate = new WorktreeGate(repo, FORCE.named);
  for (const { name } of listDirectory(folder)) gate.removeAll(`${module.path}/${name}`);
}

function deinit(top: Superproject, paths: ByteString[]): void {
  const { o, repo } = top;
  if (o.flag("all") === paths.length > 0) {
    const advice = "Either name the submodules to remove, or pass --all";
    throw paths.length > 0
      ? usageError(`error: ${advice}`, USAGE)
      : new Exit(128, `fatal: ${advice}\n`);
  }

  const index = repo.readIndex();
  const [clean, changed] = untilFirst(
    top.list(paths).filter(({ module }) => module),
    ({ entry }) => !o.flag("force") && submoduleHasChanges(repo, index, entry.path),
  );
  const names = repo.config.subsections("submodule");
  const registered = clean.filter((link) => names.includes(mapped(link).name));
  const report = [
    ...clean.filter(({ entry }) => isDirectory(entry.path)).map(({ shown }) =>
      `Emptied the folder '${shown}'`
    ),
    ...registered.map(({ shown }) => `Unregistered the submodule '${shown}'`),
  ];

  for (const link of clean) vacate(repo, mapped(link));
  for (const link of registered) removeSubmoduleSection(top.configFile, mapped(link).name);
  for (const line of report) top.say(line);
  if (changed) {
    die(`The submodule '${changed.shown}' has uncommitted changes; pass -f to lose them`);
  }
}

/** The lines of shell that define the variables which git-submodule documents for `foreach`. */
function definitionsFor({ paths }: Repository, link: Gitlink): ByteString {
  const { name, path } = mapped(link);
  const values = {
    displaypath: link.shown,
    name,
    sha1: link.entry.id,
    sm_path: path,
    toplevel: paths.workTree!,
  };
  const exports = Object.entries(values).map(([key, value]) =>
    `export ${key}=${shellQuote(value)}; `
  );
  // Where names ignore case, an exported `path` would replace `PATH`.
  return `${exports.join("")}path=$sm_path; `;
}

function forEach(top: Superproject, [line = ":", ...args]: ByteString[]): void {
  if (line.startsWith("-")) throw usage();
  const env = { ...OTHER_REPOSITORY, GIT_PROTOCOL_FROM_USER: "0" };
  const checkedOut = top.walk([], (owner, link) => isPopulated(owner, mapped(link).path));

  for (const [{ repo }, link] of checkedOut) {
    const command = shellCommand(
      args.length > 0 ? line : definitionsFor(repo, link) + line,
      ...args,
    );
    top.say(`Entering '${link.shown}'`);
    top.cli.flush();

    const code = runChild(command, { cwd: repo.worktreePath(link.entry.path), env, inherit: true });
    if (code !== 0) die(`Stopping, because the command failed in ${link.shown}`);
  }
}

/**
 * The settings that hold copies of a submodule's URL. `up` leads from their worktree to the
 * owner's.
 */
function copiesOfUrl(owner: Repository, { name, path }: Submodule) {
  using inner = openSubmodule(owner, path);
  const outer = { paths: owner.paths, key: `submodule.${name}.url`, up: "" };
  if (inner === undefined) return [outer];

  const up = path.replace(/[^/]+\/?/g, "../");
  return [{ paths: inner.paths, key: `remote.${defaultRemoteName(inner)}.url`, up }, outer];
}

function sync(top: Superproject, words: ByteString[]): void {
  for (const [{ repo }, link] of top.walk(words, isWanted)) {
    const url = mapped(link).declared("url") ?? "";
    for (const { paths, key, up } of copiesOfUrl(repo, mapped(link))) {
      writeSettings(`${paths.commonDir}/config`, { [key]: resolveSubmoduleUrl(repo, url, up) });
    }
    top.say(`Copied the URL of '${link.shown}' from .gitmodules`);
  }
}

function declare(
  top: Superproject,
  path: ByteString,
  key: string,
  value: ByteString | undefined,
): void {
  for (const link of top.list([path])) {
    if (value === undefined && mapped(link).declared(key) === undefined) throw new Exit(1);
    writeSettings(".gitmodules", { [`submodule.${mapped(link).name}.${key}`]: value });
  }
}

function setBranch(top: Superproject, paths: ByteString[]): void {
  refuseTogether(top.o, "branch", "default");
  if (!top.o.lastOf("branch", "default")) die("Pass either --branch or --default");
  if (paths.length !== 1) throw usageError("", USAGE);
  declare(top, paths[0]!, "branch", top.o.text("branch"));
}

function setUrl(top: Superproject, words: ByteString[]): void {
  if (words.length !== 2) throw usage();
  declare(top, words[0]!, "url", words[1]);
  sync(top, [words[0]!]);
}

function summary({ cli, o, repo }: Superproject, words: ByteString[]): void {
  refuseTogether(o, "cached", "files");
  const named = words[0] !== undefined &&
    (words[0] === "HEAD" || cli.tryCommit(words[0]) !== undefined);
  const pathspec = makePathspec(cli, words.slice(named ? 1 : 0));
  const pairs = o.flag("files")
    ? diffIndexWorktree(repo, repo.readIndex(), pathspec)
    : diffTreeIndex(repo, treeArgument(cli, named ? words[0]! : "HEAD"), repo.readIndex(), {
      cached: o.flag("cached"),
      pathspec,
    });
  const limit = Number(o.text("summary-limit") ?? -1);
  if (limit !== 0) cli.out(submoduleSummary(cli, pairs, limit));
}

function absorb(top: Superproject, paths: ByteString[]): void {
  for (const link of top.list(paths)) {
    const { name, path } = mapped(link);
    if (absorbSubmodule(top.repo, mapped(link))) {
      top.say(
        `Moving the repository of '${path}' from '${top.repo.worktreePath(path)}/.git' to ` +
          `'${submoduleGitDir(top.repo, name)}'`,
        "err",
      );
    }
  }
}

const SUBCOMMANDS = new Map<
  string,
  { spec: OptionSpecs; action(top: Superproject, words: ByteString[]): void | Promise<void> }
>([
  ["add", {
    spec: [
      { names: ["b", "branch"], kind: "value" },
      { names: ["depth"], kind: "value" },
      { names: ["dissociate"] },
      { names: ["f", "force"] },
      { names: ["name"], kind: "value" },
      { names: ["progress"] },
      { names: ["reference"], kind: "value" },
    ],
    action: add,
  }],
  ["status", { spec: [{ names: ["cached"] }, { names: ["recursive"] }], action: showStatus }],
  ["init", { spec: [], action: initSubmodules }],
  ["deinit", { spec: [{ names: ["f", "force"] }, { names: ["all"] }], action: deinit }],
  ["update", {
    spec: [
      { names: ["checkout"] },
      { names: ["depth"], kind: "value" },
      { names: ["dissociate"] },
      { names: ["filter"], kind: "value" },
      { names: ["f", "force"] },
      { names: ["i", "require-init", "init"] },
      { names: ["j", "jobs"], kind: "value", unread: "harmless" },
      { names: ["m", "merge"] },
      { names: ["N", "no-fetch"] },
      { names: ["progress"] },
      { names: ["r", "rebase"] },
      { names: ["recommend-shallow"] },
      { names: ["recursive"] },
      { names: ["reference"], kind: "value" },
      { names: ["remote"] },
      { names: ["single-branch"] },
      { names: ["v", "verbose"], unread: "harmless" },
    ],
    action: bringUpToDate,
  }],
  ["set-branch", {
    spec: [{ names: ["d", "default"] }, { names: ["b", "branch"], kind: "value" }],
    action: setBranch,
  }],
  ["set-url", { spec: [], action: setUrl }],
  ["summary", {
    spec: [
      { names: ["cached"] },
      { names: ["files"] },
      { names: ["n", "summary-limit"], kind: "number" },
    ],
    action: summary,
  }],
  ["foreach", { spec: [{ names: ["recursive"] }], action: forEach }],
  ["sync", { spec: [{ names: ["recursive"] }], action: sync }],
  ["absorbgitdirs", { spec: [], action: absorb }],
]);

/** `git submodule` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const leading = parseWords(cli, args, [{ names: ["q", "quiet"] }, { names: ["cached"] }], true);
  const [word = "status", ...rest] = leading.rest;
  const subcommand = SUBCOMMANDS.get(word);
  if (subcommand === undefined) throw usage();
  const o = parseWords(
    cli,
    [...leading.forward("quiet", "cached"), ...rest],
    [{ names: ["q", "quiet"] }, ...subcommand.spec],
    word === "foreach",
  );
  cli.demandWorkTree();
  using top = new Superproject(cli, o, cli.repo);
  await subcommand.action(top, o.rest);
  return 0;
}
