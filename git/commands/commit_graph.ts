/**
 * `git commit-graph`: writes and verifies the commit-graph.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  baseName,
  listDirectory,
  makeDirectories,
  removeFile,
  writeFileAtomically,
} from "../_files.ts";
import { GitError } from "../errors.ts";
import { shallowCommits } from "../merge_base.ts";
import { CommitGraph, formatCommitGraph, type GraphEntry } from "../objects/commit_graph.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  subcommandError,
} from "./_options.ts";
import { idsInPacks } from "./_pack_ids.ts";

const GRAPH_USAGE = "git commit-graph write [options]\n       git commit-graph verify [options]";

const OPTIONS: OptionSpecs = [
  { names: ["append"] },
  { names: ["changed-paths"], unread: "harmless" },
  { names: ["expire-time"], kind: "value", unread: "harmless" },
  { names: ["max-commits"], kind: "value", unread: "harmless" },
  { names: ["max-new-filters"], kind: "value", unread: "harmless" },
  { names: ["object-dir"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["reachable"] },
  { names: ["shallow"], unread: "harmless" },
  { names: ["size-multiple"], kind: "value", unread: "harmless" },
  { names: ["split"], kind: "optional", unread: "harmless" },
  { names: ["stdin-commits"] },
  { names: ["stdin-packs"] },
];

type Facts = Omit<GraphEntry, "generation">;

function factsOf({ repo }: Cli, id: ObjectId): Facts {
  const { tree, parents, committer } = readCommit(repo.objects, id);
  return { tree, parents, time: parseSignature(committer).time };
}

/** Picks IDs from the stored graph; none if there is no graph. */
function fromGraph(
  cli: Cli,
  directory: ByteString,
  pick: (graph: CommitGraph) => ObjectId[],
): ObjectId[] {
  const graph = CommitGraph.open(directory, cli.repo.algorithm);
  try {
    return graph ? pick(graph) : [];
  } finally {
    graph?.close();
  }
}

function verify(cli: Cli, directory: ByteString): number {
  const digest = ({ tree, parents, time }: Facts) => [time, tree, ...parents].join();
  try {
    const wrong = fromGraph(cli, directory, (graph) => {
      graph.verify(cli.repo.algorithm);
      return [...graph.ids()].filter((id) => digest(graph.find(id)!) !== digest(factsOf(cli, id)));
    });
    for (const id of wrong) {
      cli.error(`The commit graph disagrees with commit ${id}; write the graph again`);
    }
    return wrong.length > 0 ? 1 : 0;
  } catch (error) {
    if (error instanceof GitError) return cli.error(error.message);
    throw error;
  }
}

function* packedCommits({ repo: { objects } }: Cli, names?: ByteString[]): Generator<ObjectId> {
  const packs = objects.packs().filter(({ path }) => names?.includes(baseName(path)) ?? true);
  for (const id of idsInPacks(packs)) if (objects.describe(id)?.type === "commit") yield id;
}

function peeled({ repo }: Cli, ids: (ObjectId | undefined)[]): ObjectId[] {
  return ids.flatMap((id) => (id && peelTo(repo.objects, id, "commit")) ?? []);
}

/** The commits whose history a graph covers, by option. */
const SOURCES: Readonly<Record<string, (cli: Cli) => Iterable<ObjectId>>> = {
  "reachable": (cli) =>
    peeled(cli, [
      cli.repo.head(),
      ...cli.repo.refs.list().flatMap(({ id, broken }) => broken ? [] : id),
    ]),
  "stdin-commits": (cli) => {
    const ids = [...cli.stdinLines()];
    const absent = ids.find((id) => !cli.repo.objects.has(id));
    return absent === undefined
      ? peeled(cli, ids)
      : die(`There is no object with the full ID '${absent}'`);
  },
  "stdin-packs": (cli) =>
    packedCommits(cli, Array.from(cli.stdinLines(), (line) => line.replace(/\.(idx|pack)$/, ""))),
};

/** The facts of all commits that a new graph has. */
function coverage(cli: Cli, o: Options, directory: ByteString): Map<ObjectId, Facts> {
  const source = Object.entries(SOURCES).find(([name]) => o.flag(name))?.[1] ?? packedCommits;
  const ids = new Set([
    ...source(cli),
    ...o.flag("append") ? fromGraph(cli, directory, (graph) => [...graph.ids()]) : [],
  ]);

  const commits = new Map<ObjectId, Facts>();
  for (const id of ids) {
    const facts = factsOf(cli, id);
    commits.set(id, facts);
    for (const parent of facts.parents) ids.add(parent);
  }
  return commits;
}

/** `git commit-graph` */
export function run(cli: Cli, [command, ...args]: ByteString[]): number {
  if (command !== "write" && command !== "verify") throw subcommandError(command, GRAPH_USAGE);
  const o = parseOptions(cli, args, OPTIONS, GRAPH_USAGE);
  refuseTogether(o, ...Object.keys(SOURCES));
  const { objects, algorithm } = cli.repo;
  objects.setReplacements(undefined);
  const directory = o.text("object-dir") ?? objects.directory;
  if (command === "verify") return verify(cli, directory);

  const commits = shallowCommits(objects).size > 0 ? undefined : coverage(cli, o, directory);
  if (!commits?.size) return 0;

  const file = `${directory}/info/commit-graph`;
  makeDirectories(`${directory}/info`);
  writeFileAtomically(file, formatCommitGraph(commits, algorithm), { mode: 0o444 });
  // A chain would be read no more.
  const chain = `${directory}/info/commit-graphs`;
  for (const { name } of listDirectory(chain)) removeFile(`${chain}/${name}`);
  return 0;
}
