/**
 * `git merge-base`: finds common ancestors.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { isAncestor, mergeBases, octopusBases, removeRedundant } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { forkPoint } from "../verbs/merging/fork_point.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, refuseTogether, usageError } from "./_options.ts";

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

/** `git merge-base` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git merge-base [options] COMMIT COMMIT...",
  );
  if (o.flag("all")) refuseTogether(o, "is-ancestor", "independent", "all");
  const store = cli.repo.objects;
  const ids = o.rest.map((name) => commitArgument(cli, name));
  if (o.flag("fork-point") && ids.length > 0) {
    const fork = forkPoint(cli, o.rest[0]!, ids[1] ?? commitArgument(cli, "HEAD"));
    if (fork !== undefined) cli.out(`${fork}\n`);
    return fork === undefined ? 1 : 0;
  }
  if (o.flag("is-ancestor")) {
    if (ids.length < 2) throw usageError("", "git merge-base --is-ancestor ANCESTOR DESCENDANT");
    if (ids.length !== 2) die("Give --is-ancestor two commits: the ancestor and the descendant");
    return isAncestor(store, ids[0]!, ids[1]!) ? 0 : 1;
  }
  if (ids.length === 0 || (ids.length < 2 && !o.flag("independent") && !o.flag("octopus"))) {
    throw usageError("", "git merge-base [options] COMMIT COMMIT...");
  }
  const found = o.flag("independent")
    ? removeRedundant(store, ids)
    : o.flag("octopus")
    ? octopusBases(store, ids)
    : mergeBases(store, ids[0]!, ids.slice(1));
  if (found.length === 0) return 1;
  for (const id of o.flag("all") || o.flag("independent") ? found : found.slice(0, 1)) {
    cli.out(`${id}\n`);
  }
  return 0;
}
