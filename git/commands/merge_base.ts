/**
 * `git merge-base`: finds common ancestors.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { independentOf, isAncestor, mergeBases, octopusBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type ObjectStore, peelTo } from "../objects/object_store.ts";
import { forkPoint } from "../verbs/merging/fork_point.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  usageError,
} from "./_options.ts";

const USAGE = "git merge-base [options] COMMIT COMMIT...";

function commitArgument(cli: Cli, name: ByteString): ObjectId {
  const id = cli.tryRevision(name, { prefer: "committish" });
  if (id === undefined) die(`Cannot find an object named '${name}'`);
  return peelTo(cli.repo.objects, id, "commit") ?? die(`Cannot find a commit named '${name}'`);
}

const OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["octopus"] },
  { names: ["independent"] },
  { names: ["is-ancestor"] },
  { names: ["fork-point"] },
];

function showForkPoint(cli: Cli, ref: ByteString, commit: ObjectId): number {
  const fork = forkPoint(cli, ref, commit);
  if (fork === undefined) return 1;

  cli.out(`${fork}\n`);
  return 0;
}

function checkAncestor(store: ObjectStore, ids: readonly ObjectId[]): number {
  if (ids.length < 2) throw usageError("", "git merge-base --is-ancestor ANCESTOR DESCENDANT");
  if (ids.length > 2) die("Give --is-ancestor two commits: the ancestor and the descendant");

  return isAncestor(store, ids[0]!, ids[1]!) ? 0 : 1;
}

/** Returns the commits to print. */
function findBases(store: ObjectStore, options: Options, ids: readonly ObjectId[]): ObjectId[] {
  const fewest = options.flag("independent") || options.flag("octopus") ? 1 : 2;
  if (ids.length < fewest) throw usageError("", USAGE);
  if (options.flag("independent")) return independentOf(store, ids);

  const bases = options.flag("octopus")
    ? octopusBases(store, ids)
    : mergeBases(store, ids[0]!, ids.slice(1));
  return options.flag("all") ? bases : bases.slice(0, 1);
}

/** `git merge-base` */
export function run(cli: Cli, args: ByteString[]): number {
  const options = parseOptions(cli, args, OPTIONS, USAGE);
  if (options.flag("all")) refuseTogether(options, "is-ancestor", "independent", "all");

  const store = cli.repo.objects;
  const ids = options.rest.map((name) => commitArgument(cli, name));
  if (options.flag("fork-point") && ids.length > 0) {
    return showForkPoint(cli, options.rest[0]!, ids[1] ?? commitArgument(cli, "HEAD"));
  }
  if (options.flag("is-ancestor")) return checkAncestor(store, ids);

  const bases = findBases(store, options, ids);
  for (const id of bases) cli.out(`${id}\n`);
  return bases.length > 0 ? 0 : 1;
}
