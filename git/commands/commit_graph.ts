/**
 * `git commit-graph`: writes and verifies the commit-graph.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { baseName } from "../_files.ts";
import { GitError } from "../errors.ts";
import { shallowCommits } from "../merge_base.ts";
import { CommitGraph } from "../objects/commit_graph.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  subcommandError,
} from "../verbs/option_parser.ts";
import { idsInPacks } from "../verbs/packing/pack_ids.ts";
import { type Facts, factsOf, peeled, tipsOf, writeGraph } from "../verbs/packing/write_graph.ts";

const GRAPH_USAGE = "git commit-graph write [options]\n       git commit-graph verify [options]";

const OPTIONS: OptionSpecs = [
  { names: ["append"] },
  { names: ["changed-paths"] },
  { names: ["expire-time"], kind: "value", unread: "harmless" },
  { names: ["max-commits"], kind: "value", unread: "harmless" },
  { names: ["max-new-filters"], kind: "value" },
  { names: ["object-dir"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["reachable"] },
  { names: ["shallow"], unread: "harmless" },
  { names: ["size-multiple"], kind: "value", unread: "harmless" },
  { names: ["split"], kind: "optional", unread: "harmless" },
  { names: ["stdin-commits"] },
  { names: ["stdin-packs"] },
];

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
      return [...graph.ids()].filter((id) =>
        digest(graph.find(id)!) !== digest(factsOf(cli.repo, id))
      );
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
  const packs = objects.holdPacks().filter(({ path }) => names?.includes(baseName(path)) ?? true);
  for (const id of idsInPacks(packs)) if (objects.describe(id)?.type === "commit") yield id;
}

/** The commits whose history a graph covers, by option. */
const SOURCES: Readonly<Record<string, (cli: Cli) => Iterable<ObjectId>>> = {
  "reachable": (cli) => tipsOf(cli.repo),
  "stdin-commits": (cli) => {
    const ids = [...cli.stdinLines()];
    const absent = ids.find((id) => !cli.repo.objects.has(id));
    return absent === undefined
      ? peeled(cli.repo, ids)
      : die(`There is no object with the full ID '${absent}'`);
  },
  "stdin-packs": (cli) =>
    packedCommits(cli, Array.from(cli.stdinLines(), (line) => line.replace(/\.(idx|pack)$/, ""))),
};

/** The commits that a new graph has, with their ancestors. */
function coverage(cli: Cli, o: Options, directory: ByteString): ObjectId[] {
  const source = Object.entries(SOURCES).find(([name]) => o.flag(name))?.[1] ?? packedCommits;
  return [
    ...source(cli),
    ...o.flag("append") ? fromGraph(cli, directory, (graph) => [...graph.ids()]) : [],
  ];
}

/** `git commit-graph` */
export function run(cli: Cli, [command, ...args]: ByteString[]): number {
  if (command !== "write" && command !== "verify") throw subcommandError(command, GRAPH_USAGE);
  const o = parseOptions(cli, args, OPTIONS, GRAPH_USAGE);
  refuseTogether(o, ...Object.keys(SOURCES));
  const { objects } = cli.repo;
  objects.setReplacements(undefined);
  const directory = o.text("object-dir") ?? objects.directory;
  if (command === "verify") return verify(cli, directory);

  if (shallowCommits(objects).size > 0) return 0;

  writeGraph(cli.repo, coverage(cli, o, directory), {
    directory,
    changedPaths: o.toggle("changed-paths"),
    maxNewFilters: o.given("max-new-filters") ? Number(o.text("max-new-filters") ?? -1) : undefined,
  });
  return 0;
}
