/**
 * `git lfs`: large files without the program git-lfs. Where that is set up as the filter, it runs
 * instead.
 *
 * @module
 */
import {
  type ByteString,
  decodeText,
  encodeText,
  joinLines,
  splitLines,
  trimSpaceEnd,
} from "../_bytes.ts";
import { exists, readTextIfAny, removeFile, writeFile } from "../_files.ts";
import { runChild } from "../system/program.ts";
import { LfsClient } from "../lfs/client.ts";
import { lfsObjectPath, pointerOfBlob, usesOwnLfs } from "../lfs/pointer.ts";
import type { LfsLock } from "../lfs/server.ts";
import { defaultRemoteName } from "../transport/remote.ts";
import {
  blobsBetween,
  fillIn,
  isPointerFile,
  lfsFiles,
  lfsRemote,
  pushLfs,
  transferLfs,
} from "../verbs/lfs.ts";
import { die } from "../verbs/context.ts";
import { requireSoundRefs } from "../verbs/packing/reachable.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  subcommandError,
  usageError,
} from "../verbs/option_parser.ts";
import { currentBranch, trackingRef } from "../revision.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import { isOwnLfsPath } from "../worktree/worktree_content.ts";
import { prettyRef } from "../refs/refspec.ts";
import { diffIndexWorktree, diffTreeIndex, flattenTree } from "../worktree/status.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { listWorktrees } from "../worktree/worktree_list.ts";
import { readIndex } from "../index_file.ts";

const USAGE =
  "git lfs (install | track | untrack | ls-files | status | env | version | prune | fetch | checkout | pull | push | lock | unlock | locks) [<options>] [<args>]";

/** In the form that tools look for; the number is that of the release whose protocol is spoken. */
const VERSION = "git-lfs/3.0.0 (built into Groundwork)\n";

function track(cli: Cli, o: Options, on: boolean): void {
  const file = cli.fileArgument(".gitattributes");
  let lines = splitLines(readTextIfAny(file) ?? "").map(trimSpaceEnd);
  const patternOf = (line: ByteString) =>
    line.includes(" filter=lfs") ? line.split(" ")[0] : undefined;
  if (o.rest.length === 0) {
    return cli.out(
      `Listing tracked patterns\n${
        joinLines(lines.filter(patternOf).map((line) => `    ${patternOf(line)} (.gitattributes)`))
      }`,
    );
  }
  for (const given of o.rest) {
    // As a line, the pattern must not become a comment or end at a space.
    const pattern = given.replace(/^#/, "\\#").replaceAll(" ", "[[:space:]]");
    lines = lines.filter((line) => patternOf(line) !== pattern);
    if (on) {
      lines.push(
        `${pattern} filter=lfs diff=lfs merge=lfs -text${o.flag("lockable") ? " lockable" : ""}`,
      );
    }
    cli.out(`${on ? "Tracking" : "Untracking"} "${given}"\n`);
  }
  writeFile(file, joinLines(lines));
}

function listFiles(cli: Cli, o: Options): void {
  for (const { path, id } of lfsFiles(cli, cli.tryCommit(o.rest[0] ?? "HEAD"))) {
    const oid = pointerOfBlob(cli.repo.objects, id)?.oid.slice(0, o.flag("long") ? 64 : 10);
    if (oid !== undefined) {
      cli.out(
        o.flag("name-only") ? `${path}\n` : `${oid} ${isPointerFile(path) ? "-" : "*"} ${path}\n`,
      );
    }
  }
}

function showEnvironment(cli: Cli): void {
  const { workTree = "", gitDir, commonDir } = cli.repo.paths;
  cli.out(
    `${VERSION}\nLocalWorkingDir=${workTree}\nLocalGitDir=${gitDir}\nLocalGitStorageDir=${commonDir}\nLocalMediaDir=${commonDir}/lfs/objects\n`,
  );
}

/** Lists the large files that are not pushed, not committed and not staged. */
function showStatus(cli: Cli): void {
  const { repo } = cli;
  cli.demandWorkTree();
  const index = repo.readIndex(), head = cli.treeOf(repo.head());
  const branch = currentBranch(repo);
  const upstream = branch && trackingRef(repo, branch);
  const pushed = upstream && repo.refs.id(upstream);
  const section = (title: ByteString, pairs: DiffPair[]) => {
    const paths = pairs.map((pair) => pair.new.path).filter((path) => isOwnLfsPath(repo, path));
    cli.out(`\n${title}:\n\n${joinLines(paths.map((path) => `\t${path}`))}`);
  };
  if (branch !== undefined) cli.out(`On branch ${branch}\n`);
  if (pushed) {
    const pairs = diffTrees(repo.objects, cli.treeOf(pushed), head);
    section(
      `Objects to be pushed to ${prettyRef(upstream)}`,
      pairs.filter(({ status }) => status !== "D"),
    );
  }
  section("Objects to be committed", diffTreeIndex(repo, head, index, { cached: true }));
  section("Changed, but not staged", diffIndexWorktree(repo, index));
}

/** Deletes the local copies of old versions that the remote has. */
function prune(cli: Cli, o: Options): void {
  const { repo } = cli;
  requireSoundRefs(repo);

  const { commonDir } = repo.paths;
  const commitsOf = (prefix: ByteString) =>
    repo.refs.list(prefix).flatMap(({ name }) => cli.tryCommit(name) ?? []);
  const oidsOf = (blobs: Iterable<ObjectId>) =>
    new Set([...blobs].flatMap((id) => pointerOfBlob(repo.objects, id)?.oid ?? []));
  const worktrees = listWorktrees(repo);
  const pushed = commitsOf(`refs/remotes/${o.text("remote") ?? defaultRemoteName(repo)}/`);
  const tips = [
    ...commitsOf("refs/heads/"),
    ...worktrees.flatMap(({ head }) => head ?? []),
    ...(repo.refs.readLog("refs/stash") ?? []).map(({ newId }) => newId),
  ];
  const inUse = oidsOf(
    [
      ...blobsBetween(cli, tips, pushed),
      ...tips.flatMap((tip) => [...flattenTree(repo, cli.treeOf(tip)).values()]),
      ...worktrees.flatMap(({ gitDir }) => readIndex(`${gitDir}/index`, repo.algorithm).entries),
    ].map((file) => typeof file === "string" ? file : file.id).filter((id) => repo.objects.has(id)),
  );
  const files = [...oidsOf(blobsBetween(cli, pushed, []))].filter((oid) => !inUse.has(oid))
    .map((oid) => lfsObjectPath(commonDir, oid)).filter(exists);
  if (!o.flag("dry-run")) files.forEach((path) => removeFile(path));
  cli.out(`prune: ${files.length} file(s) ${o.flag("dry-run") ? "would be pruned" : "deleted"}\n`);
}

async function transfer(cli: Cli, o: Options, word: string): Promise<void> {
  const [remote = defaultRemoteName(cli.repo), ...names] = o.rest;
  if (names.length === 0) {
    names.push(...o.flag("all") ? cli.repo.refs.list().map(({ name }) => name) : ["HEAD"]);
  }
  const tips = names.map((name) => cli.revision(`${name}^{commit}`));
  if (word === "push") return await pushLfs(cli, remote, undefined, tips, []);
  await transferLfs(
    cli,
    "download",
    remote,
    o.flag("all")
      ? blobsBetween(cli, tips, [])
      : tips.flatMap((tip) => lfsFiles(cli, tip)).map(({ id }) => id),
  );
  if (word === "pull") fillIn(cli);
}

async function locking(cli: Cli, o: Options, word: string): Promise<void> {
  const server = lfsRemote(
    cli,
    o.text("remote") ?? defaultRemoteName(cli.repo),
    word === "locks" ? "download" : "upload",
  );
  await using client = server instanceof LfsClient
    ? server
    : die("locks need an LFS server, and the remote is a directory");
  const list = (query: Record<string, string>) =>
    client.call<{ locks: LfsLock[]; next_cursor: string }>(`locks?${new URLSearchParams(query)}`);
  if (word === "locks") {
    for (let page = await list({});; page = await list({ cursor: page.next_cursor! })) {
      for (const { path, owner, id } of page.locks ?? []) {
        cli.out(encodeText(`${path}\t${owner.name}\tID:${id}\n`));
      }
      if (!page.next_cursor) return;
    }
  }
  if (o.rest.length === 0) throw usageError("", USAGE);
  for (const name of o.rest) {
    const path = decodeText(cli.pathArgument(name));
    if (word === "lock") await client.call("locks", { path });
    else {
      const { id } = (await list({ path })).locks?.[0] ?? die(`'${name}' is not locked`);
      await client.call(`locks/${encodeURIComponent(id)}/unlock`, { force: o.flag("force") });
    }
    cli.out(`${word === "lock" ? "Locked" : "Unlocked"} ${name}\n`);
  }
}

const OPTIONS: OptionSpecs = [
  { names: ["lockable"] },
  { names: ["l", "long"] },
  { names: ["n", "name-only"] },
  { names: ["d", "dry-run"] },
  { names: ["all"] },
  { names: ["f", "force"] },
  { names: ["r", "remote"], kind: "value" },
  { names: ["local"], unread: "harmless" },
];

/** `git lfs` */
export async function run(cli: Cli, [word, ...args]: ByteString[]): Promise<number> {
  if (word !== "-h" && !usesOwnLfs(cli.config)) {
    return runChild(["git-lfs", word ?? "help", ...args], {
      inherit: true,
      cwd: cli.startDirectory,
    });
  }
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    USAGE,
  );
  if (word === "install") cli.out("Git LFS is built in.\n");
  else if (word === "track" || word === "untrack") track(cli, o, word === "track");
  else if (word === "ls-files") listFiles(cli, o);
  else if (word === "version") cli.out(VERSION);
  else if (word === "env") showEnvironment(cli);
  else if (word === "status") showStatus(cli);
  else if (word === "prune") prune(cli, o);
  else if (word === "checkout") fillIn(cli);
  else if (word === "fetch" || word === "pull" || word === "push") await transfer(cli, o, word);
  else if (word === "lock" || word === "unlock" || word === "locks") await locking(cli, o, word);
  else throw subcommandError(word, USAGE);
  return 0;
}
