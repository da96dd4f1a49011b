/**
 * `git worktree`.
 *
 * @module
 */
import { type ByteString, decodeText, trimSpace } from "../_bytes.ts";
import {
  absolutePath,
  baseName,
  directoryName,
  exists,
  isAbsolute,
  isDirectory,
  listDirectory,
  lstat,
  makeDirectories,
  nativePath,
  readTextIfAny,
  realPath,
  removeFile,
  removeTree,
  stat,
  writeFile,
} from "../_files.ts";
import { writeSettings } from "../config.ts";
import { OTHER_REPOSITORY } from "../repository.ts";
import { interpretBranchName } from "../revision.ts";
import { configuredTrack, createBranch } from "../verbs/create_branch.ts";
import { completeCheckout } from "../verbs/lfs.ts";
import { idAndSubject } from "../verbs/switch_messages.ts";
import { die, Exit } from "../verbs/context.ts";
import { resetTo } from "../verbs/reset.ts";
import { guessRemote } from "../verbs/switch.ts";
import { checkedOutAt, listWorktrees, type WorktreeInfo } from "../worktree_list.ts";
import { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  subcommandError,
  usageError,
} from "./_options.ts";
import { expiryTime } from "./_revision_arguments.ts";
import { trackOption } from "./_switch_options.ts";
import { hasChanges, refuseReplaced, refuseSubmodules } from "./_worktree_state.ts";
import { GitError } from "../errors.ts";

const USAGE = "git worktree add [options] PATH [COMMIT]\n" +
  "       git worktree (remove | lock | unlock) [options] WORKTREE\n" +
  "       git worktree move WORKTREE PATH\n" +
  "       git worktree (list | prune) [options]\n" +
  "       git worktree repair [PATH...]";

function write(path: ByteString, text: ByteString): void {
  writeFile(path, text);
}

/** The worktree that a path, or the end of one, names. */
function findWorktree(cli: Cli, name: ByteString): WorktreeInfo | undefined {
  const all = listWorktrees(cli.repo);
  const full = realPath(absolutePath(cli.fileArgument(name)));
  const exact = all.find((one) => realPath(one.path) === full);
  if (exact !== undefined) return exact;
  const plain = name.replace(/\/+$/, "");
  const ends = all.filter((one) => one.path.endsWith(`/${plain}`));
  return ends.length === 1 ? ends[0] : undefined;
}

/** Why a linked worktree can be pruned; `undefined` when it is in use. */
function prunable(cli: Cli, o: Options, id: ByteString): string | undefined {
  const dir = `${cli.repo.paths.commonDir}/worktrees/${id}`;
  if (!isDirectory(dir)) return "not a valid directory";
  if (stat(`${dir}/locked`) !== undefined) return undefined;
  const text = readTextIfAny(`${dir}/gitdir`);
  if (text === undefined) return "gitdir file does not exist";
  const target = trimSpace(text);
  if (target === "") return "invalid gitdir file";
  const full = isAbsolute(target) ? target : absolutePath(`${dir}/${target}`);
  const usedMs = stat(`${dir}/index`)?.mtime?.getTime() ?? 0;
  if (!exists(full) && usedMs <= expiryTime(cli, o.text("expire") ?? "now") * 1000) {
    return "gitdir file points to non-existent location";
  }
  return undefined;
}

/** Where a new worktree starts: at `start`, on `branch` if there is one. */
function chooseStart(
  cli: Cli,
  o: Options,
  path: ByteString,
): { start: ByteString; branch?: ByteString; creates?: true } {
  const given = o.rest[1];
  const start = interpretBranchName(cli.repo, given === "-" ? "@{-1}" : given ?? "HEAD");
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

/** Fails when a path is taken; with enough force, forgets a worktree that has gone from there. */
function claimPath(cli: Cli, path: ByteString, shown: ByteString, force: number): void {
  if (exists(path) && (!isDirectory(path) || listDirectory(path).length > 0)) {
    die(`'${shown}' already exists`);
  }
  const known = listWorktrees(cli.repo).find((one) => realPath(one.path) === realPath(path));
  if (known === undefined) return;
  if (known.locked !== undefined && force < 2) {
    die(
      `A locked worktree is still registered at '${shown}'; unlock and prune it, or pass -f ` +
        "twice",
    );
  }
  if (force < 1) {
    die(
      `A worktree is still registered at '${shown}'; run 'git worktree prune', or pass -f`,
    );
  }
  removeTree(known.gitDir);
}

/** Makes the Git directory of a worktree, locked, and returns its path. */
function register(cli: Cli, workTree: ByteString, lockReason: ByteString): ByteString {
  const name =
    baseName(workTree).replace(/[^A-Za-z0-9._-]+/g, "-").replace(/^[.-]+|\.lock$/g, "") ||
    "worktree";
  const first = `${realPath(cli.repo.paths.commonDir)}/worktrees/${name}`;
  let gitDir = first;
  for (let i = 1; exists(gitDir); i++) gitDir = `${first}${i}`;
  makeDirectories(gitDir);
  writeFile(`${gitDir}/locked`, `${lockReason}\n`);
  writeFile(`${workTree}/.git`, `gitdir: ${gitDir}\n`);
  writeFile(`${gitDir}/gitdir`, `${workTree}/.git\n`);
  writeFile(`${gitDir}/commondir`, "../..\n");
  writeFile(`${gitDir}/HEAD`, "ref: refs/heads/.invalid\n");
  const sparse = cli.config.bool("core.sparsecheckout", false) ? ["info/sparse-checkout"] : [];
  for (const file of [...sparse, "config.worktree"]) {
    const text = readTextIfAny(cli.gitPath(file));
    if (text === undefined) continue;
    makeDirectories(directoryName(`${gitDir}/${file}`));
    writeFile(`${gitDir}/${file}`, text);
    if (file === "config.worktree") {
      writeSettings(`${gitDir}/${file}`, { "core.bare": undefined, "core.worktree": undefined });
    }
  }
  return gitDir;
}

const ADD_OPTIONS: OptionSpecs = [
  { names: ["f", "force"], kind: "count" },
  { names: ["b"], kind: "value" },
  { names: ["B"], kind: "value" },
  { names: ["orphan"], unread: "refused" },
  { names: ["d", "detach"] },
  { names: ["checkout"] },
  { names: ["lock"] },
  { names: ["reason"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["track"] },
  { names: ["guess-remote"] },
];

async function add(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    ADD_OPTIONS,
    USAGE,
  );
  const { repo } = cli;
  refuseTogether(o, "b", "B", "detach");
  if (o.given("reason") && !o.flag("lock")) die("--reason works only with --lock");
  if (o.rest.length < 1 || o.rest.length > 2) throw usageError("", USAGE);
  const path = absolutePath(cli.fileArgument(o.rest[0]!));
  const quiet = o.flag("quiet");
  const { start, branch, creates } = chooseStart(cli, o, path);
  const full = `refs/heads/${branch}`;
  const commit = cli.tryCommit(branch && !creates ? full : start) ??
    die(`Cannot find a branch or commit named '${start}'`, creates ? 255 : 128);

  const before = o.given("B") ? repo.refs.id(full) : undefined;
  const plan = before
    ? `moving the branch '${branch}' from ${cli.abbrev(before)}`
    : branch === undefined
    ? `detached HEAD ${cli.abbrev(commit)}`
    : `${creates ? "new branch" : "checking out"} '${branch}'`;
  if (!quiet) cli.err(`Adding a worktree (${plan})\n`);
  const taken = branch && (!creates || before) && checkedOutAt(listWorktrees(repo), full);
  if (taken && !o.flag("force")) {
    die(`The branch '${branch}' is in use by the worktree '${taken.path}'`);
  }
  try {
    if (creates) {
      createBranch(cli, branch!, start, {
        force: o.given("B"),
        reflog: false,
        quiet,
        track: trackOption(o, configuredTrack(cli.config)),
      });
    }
  } catch (error) {
    const failure = error instanceof GitError
      ? new Exit(128, `fatal: ${error.message}\n`, error)
      : error;
    throw failure instanceof Exit
      ? new Exit(255, failure.text, failure.cause as GitError)
      : failure;
  }
  claimPath(cli, path, o.rest[0]!, o.count("force"));
  makeDirectories(path);
  const workTree = realPath(path);
  const gitDir = register(
    cli,
    workTree,
    o.flag("lock") ? o.text("reason") ?? "added with --lock" : "initializing",
  );
  const inner = new Cli();
  inner.adopt(repo.openAt(decodeText(workTree)));
  try {
    const { refs } = inner.reopen();
    if (branch === undefined) refs.update({ name: "HEAD", newId: commit, noDeref: true });
    else refs.setSymbolic("HEAD", full, "");
    if (!o.negated("checkout")) resetTo(inner, "hard");
    await completeCheckout(inner);
  } finally {
    inner.close();
  }
  if (!o.flag("lock")) removeFile(`${gitDir}/locked`);
  if (o.negated("checkout")) return 0;
  if (!quiet) cli.out(`HEAD is now at ${idAndSubject(cli, commit)}\n`);
  return cli.runHook("post-checkout", [repo.algorithm.zero, commit, "1"], {
    cwd: workTree,
    env: OTHER_REPOSITORY,
  });
}

const LIST_OPTIONS: OptionSpecs = [
  { names: ["porcelain"] },
  { names: ["z"] },
  { names: ["v", "verbose"] },
  { names: ["expire"], kind: "value" },
];

function list(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, LIST_OPTIONS, USAGE);
  if (o.flag("z") && !o.flag("porcelain")) die("-z works only with --porcelain");
  if (o.flag("verbose") && o.flag("porcelain")) {
    die("Cannot combine --verbose with --porcelain");
  }
  const zero = cli.repo.algorithm.zero;
  const end = o.flag("z") ? "\0" : "\n";
  const all = listWorktrees(cli.repo);
  const rest = all.slice(1).sort((a, b) => a.path < b.path ? -1 : 1);
  const rows = all.length === 0 ? [] : [all[0]!, ...rest];
  const wide = Math.max(...rows.map((row) => row.path.length));
  const short = Math.max(...rows.map((row) => cli.abbrev(row.head ?? zero).length));
  for (const row of rows) {
    const gone = row.id === undefined ? undefined : prunable(cli, o, row.id);
    if (o.flag("porcelain")) {
      cli.out(`worktree ${row.path}${end}`);
      if (row.bare) cli.out(`bare${end}`);
      else {
        cli.out(`HEAD ${row.head ?? zero}${end}`);
        cli.out(row.branch === undefined ? `detached${end}` : `branch ${row.branch}${end}`);
      }
      if (row.locked !== undefined) {
        cli.out(`locked${row.locked === "" ? "" : ` ${row.locked}`}${end}`);
      }
      if (gone !== undefined) cli.out(`prunable ${gone}${end}`);
      cli.out(end);
      continue;
    }
    let line = `${row.path.padEnd(wide + 1)} `;
    if (row.bare) line += "(bare)";
    else {
      line += `${cli.abbrev(row.head ?? zero).padEnd(short)} `;
      line += row.branch === undefined
        ? "(detached HEAD)"
        : `[${row.branch.replace(/^refs\/heads\//, "")}]`;
    }
    if (row.locked !== undefined) {
      line += o.flag("verbose") && row.locked !== "" ? `\n\tlocked: ${row.locked}` : " locked";
    }
    if (gone !== undefined) line += o.flag("verbose") ? `\n\tprunable: ${gone}` : " prunable";
    cli.out(`${line}\n`);
  }
  return 0;
}

function prune(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [
    { names: ["n", "dry-run"] },
    { names: ["v", "verbose"] },
    { names: ["expire"], kind: "value" },
  ], USAGE);
  const root = `${cli.repo.paths.commonDir}/worktrees`;
  for (const { name } of listDirectory(root)) {
    const why = prunable(cli, o, name);
    if (why === undefined) continue;
    if (o.flag("dry-run") || o.flag("verbose")) cli.err(`Forgetting worktrees/${name}: ${why}\n`);
    if (!o.flag("dry-run")) Deno.removeSync(nativePath(`${root}/${name}`), { recursive: true });
  }
  removeIfEmpty(root);
  return 0;
}

function removeIfEmpty(path: ByteString): void {
  try {
    Deno.removeSync(nativePath(path));
  } catch { /* Others are there, or it was never made. */ }
}

function linked(cli: Cli, name: ByteString, verb: string): WorktreeInfo & { id: ByteString } {
  const found = findWorktree(cli, name);
  if (found === undefined) die(`There is no worktree '${name}'`);
  if (found.id === undefined) {
    die(
      verb === "lock" || verb === "unlock"
        ? "Only an added worktree has a lock, not the main one"
        : `'${name}' is the main worktree, which must stay where it is`,
    );
  }
  return { ...found, id: found.id };
}

function remove(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["f", "force"], kind: "count" }], USAGE);
  if (o.rest.length !== 1) throw usageError("", USAGE);
  const one = linked(cli, o.rest[0]!, "remove");
  const force = o.count("force");
  if (one.locked !== undefined && force < 2) {
    die(
      one.locked === ""
        ? "The worktree is locked; unlock it, or pass -f twice to remove it"
        : `The worktree is locked (${one.locked}); unlock it, or pass -f twice to remove it`,
    );
  }
  if (lstat(one.path) !== undefined) {
    refuseReplaced(one, "remove");
    if (force === 0) refuseSubmodules(cli, one);
    if (force === 0 && hasChanges(cli, one)) {
      die(`'${o.rest[0]}' contains modified or untracked files; pass --force to lose them`);
    }
    Deno.removeSync(nativePath(one.path), { recursive: true });
  }
  Deno.removeSync(nativePath(one.gitDir), { recursive: true });
  removeIfEmpty(`${cli.repo.paths.commonDir}/worktrees`);
  return 0;
}

function lockTree(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["reason"], kind: "value" }], USAGE);
  if (o.rest.length !== 1) throw usageError("", USAGE);
  const one = linked(cli, o.rest[0]!, "lock");
  if (one.locked !== undefined) {
    die(
      one.locked === ""
        ? `The worktree '${o.rest[0]}' has a lock already`
        : `The worktree '${o.rest[0]}' has a lock already (${one.locked})`,
    );
  }
  const reason = o.text("reason");
  write(`${one.gitDir}/locked`, reason === undefined ? "" : `${reason}\n`);
  return 0;
}

function unlock(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [], USAGE);
  if (o.rest.length !== 1) throw usageError("", USAGE);
  const one = linked(cli, o.rest[0]!, "unlock");
  if (one.locked === undefined) die(`'${o.rest[0]}' is not locked`);
  removeFile(`${one.gitDir}/locked`);
  return 0;
}

function move(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["f", "force"], kind: "count" }], USAGE);
  if (o.rest.length !== 2) throw usageError("", USAGE);
  const one = linked(cli, o.rest[0]!, "move");
  let target = absolutePath(cli.fileArgument(o.rest[1]!));
  if (isDirectory(target)) target = `${target}/${one.path.slice(one.path.lastIndexOf("/") + 1)}`;
  if (lstat(target) !== undefined) {
    die(`Cannot move the worktree to '${target}': something is already there`);
  }
  refuseSubmodules(cli, one);
  if (one.locked !== undefined && o.count("force") < 2) {
    die(
      one.locked === ""
        ? "The worktree is locked; unlock it, or pass -f twice to move it"
        : `The worktree is locked (${one.locked}); unlock it, or pass -f twice to move it`,
    );
  }
  refuseReplaced(one, "move");
  Deno.renameSync(nativePath(one.path), nativePath(target));
  write(`${one.gitDir}/gitdir`, `${realPath(target)}/.git\n`);
  return 0;
}

function repair(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [], USAGE);
  const { commonDir } = cli.repo.paths;
  for (const one of listWorktrees(cli.repo)) {
    if (one.id === undefined || !isDirectory(one.path)) continue;
    const text = readTextIfAny(`${one.path}/.git`)?.trim();
    if (text === `gitdir: ${realPath(one.gitDir)}`) continue;
    cli.out(
      `Rewrote the .git file of ${one.path}, which was ` +
        `${text === undefined ? "missing" : "wrong"}\n`,
    );
    write(`${one.path}/.git`, `gitdir: ${realPath(one.gitDir)}\n`);
  }
  let code = 0;
  const main = listWorktrees(cli.repo)[0]?.path;
  for (const name of o.rest.length > 0 ? o.rest : ["."]) {
    const path = realPath(absolutePath(cli.fileArgument(name)));
    if (path === main || (o.rest.length === 0 && !exists(`${path}/.git`))) continue;
    if (!isDirectory(path)) {
      code = cli.error(`Cannot find the folder '${name}'`);
      continue;
    }
    const isFolder = isDirectory(`${path}/.git`);
    const text = isFolder ? undefined : readTextIfAny(`${path}/.git`)?.trim();
    if (!text?.startsWith("gitdir: ")) {
      code = cli.error(
        `Cannot repair '${path}': its .git ${isFolder ? "is not a file" : "names no repository"}`,
      );
      continue;
    }
    const dir = text.slice(8);
    if (!dir.startsWith(`${realPath(commonDir)}/worktrees/`) || !isDirectory(dir)) continue;
    const old = readTextIfAny(`${dir}/gitdir`)?.trim();
    if (old === `${path}/.git`) continue;
    cli.out(`Corrected the path in ${dir}/gitdir\n`);
    write(`${dir}/gitdir`, `${path}/.git\n`);
  }
  return code;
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
      return lockTree(cli, rest);
    case "unlock":
      return unlock(cli, rest);
    case "move":
      return move(cli, rest);
    case "prune":
      return prune(cli, rest);
    case "remove":
      return remove(cli, rest);
    case "repair":
      return repair(cli, rest);
    case "-h":
      cli.out(`usage: ${USAGE}\n`);
      return 129;
    default:
      throw subcommandError(word, USAGE);
  }
}
