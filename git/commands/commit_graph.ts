/**
 * `git commit-graph`: writes and verifies the commit-graph.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { listDirectory, makeDirectories, removeFile, writeFileAtomically } from "../_files.ts";
import { GitError } from "../errors.ts";
import { shallowCommits } from "../merge_base.ts";
import { CommitGraph, formatCommitGraph, type GraphEntry } from "../objects/commit_graph.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, subcommandError } from "./_options.ts";

const GRAPH_USAGE = "git commit-graph write [options]\n       git commit-graph verify [options]";

const OPTIONS: OptionSpecs = [
  { names: ["object-dir"], kind: "value" },
  { names: ["append"] },
  { names: ["split"], kind: "optional", unread: "harmless" },
  { names: ["reachable"] },
  { names: ["stdin-packs"] },
  { names: ["stdin-commits"] },
  { names: ["changed-paths"], unread: "harmless" },
  { names: ["max-new-filters"], kind: "value", unread: "harmless" },
  { names: ["size-multiple"], kind: "value", unread: "harmless" },
  { names: ["max-commits"], kind: "value", unread: "harmless" },
  { names: ["expire-time"], kind: "value", unread: "harmless" },
  { names: ["progress"], unread: "harmless" },
  { names: ["shallow"], unread: "harmless" },
];

/** `git commit-graph` */
export function run(cli: Cli, args: ByteString[]): number {
  const [command, ...rest] = args;
  if (command !== "write" && command !== "verify") throw subcommandError(command, GRAPH_USAGE);
  const o = parseOptions(
    cli,
    rest,
    OPTIONS,
    GRAPH_USAGE,
  );
  if (["reachable", "stdin-commits", "stdin-packs"].filter((name) => o.flag(name)).length > 1) {
    die("Choose only one source of commits: --reachable, --stdin-packs or --stdin-commits");
  }
  const { repo } = cli;
  const store = repo.objects;
  store.setReplacements(undefined);
  const directory = o.text("object-dir") ?? store.directory;
  if (command === "verify") {
    try {
      const graph = CommitGraph.open(directory, repo.algorithm);
      if (graph === undefined) return 0;
      graph.verify(repo.algorithm);
      let failed = 0;
      for (const id of graph.ids()) {
        const known = graph.find(id)!;
        const commit = readCommit(store, id);
        if (
          commit.tree !== known.tree || commit.parents.join() !== known.parents.join() ||
          parseSignature(commit.committer).time !== known.time
        ) failed = cli.error(`The commit graph disagrees with commit ${id}; write the graph again`);
      }
      graph.close();
      return failed;
    } catch (error) {
      if (error instanceof GitError) return cli.error(error.message);
      throw error;
    }
  }
  if (shallowCommits(store).size > 0) return 0;
  const commits = new Map<ObjectId, Omit<GraphEntry, "generation">>();
  const stack: ObjectId[] = [];
  const start = (id: ObjectId): void => {
    const commit = peelTo(store, id, "commit");
    if (commit !== undefined) stack.push(commit);
  };
  if (o.flag("stdin-commits")) {
    for (const line of cli.stdinLines()) {
      if (!store.has(line)) die(`There is no object with the full ID '${line}'`);
      start(line);
    }
  } else if (o.flag("reachable")) {
    for (const ref of repo.refs.list()) if (!ref.broken) start(ref.id);
    const head = repo.head();
    if (head !== undefined) start(head);
  } else {
    const wanted = o.flag("stdin-packs")
      ? new Set([...cli.stdinLines()].map((line) => line.replace(/\.(idx|pack)$/, "")))
      : undefined;
    for (const pack of store.packs()) {
      const name = pack.path.slice(pack.path.lastIndexOf("/") + 1);
      if (wanted !== undefined && !wanted.has(name)) continue;
      for (let i = 0; i < pack.index.count; i++) {
        const id = pack.index.id(i);
        if (store.describe(id)?.type === "commit") stack.push(id);
      }
    }
  }
  if (o.flag("append")) {
    const before = CommitGraph.open(directory, repo.algorithm);
    if (before !== undefined) {
      stack.push(...before.ids());
      before.close();
    }
  }
  while (stack.length > 0) {
    const id = stack.pop()!;
    if (commits.has(id)) continue;
    const commit = readCommit(store, id);
    commits.set(id, {
      tree: commit.tree,
      parents: commit.parents,
      time: parseSignature(commit.committer).time,
    });
    stack.push(...commit.parents);
  }
  if (commits.size === 0) return 0;
  makeDirectories(`${directory}/info`);
  writeFileAtomically(
    `${directory}/info/commit-graph`,
    formatCommitGraph(commits, repo.algorithm),
    { mode: 0o444 },
  );
  // A chain would be read no more.
  for (const { name } of listDirectory(`${directory}/info/commit-graphs`)) {
    removeFile(`${directory}/info/commit-graphs/${name}`);
  }
  return 0;
}
