/**
 * `git merge-base`: finds common ancestors.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { independentOf, isAncestor, mergeBases, octopusBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { forkPoint } from "../verbs/merging/fork_point.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type OptionSpecs,
  parseOptions,
  refuseTogether,
  usageError,
} from "../verbs/option_parser.ts";

const USAGE = "git merge-base [options] COMMIT COMMIT...";

const OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["fork-point"] },
  { names: ["independent"] },
  { names: ["is-ancestor"] },
  { names: ["octopus"] },
];

function commitNamed(cli: Cli, name: ByteString): ObjectId {
  return cli.tryCommit(name) ?? die(`Cannot find a commit named '${name}'`);
}

/** A question about commits. The command succeeds if it has an answer. */
interface Query {
  readonly option?: string;
  readonly fewestOperands: number;
  /** The number of answers that are printed without `--all`. */
  readonly printed: number;
  answers(cli: Cli, ids: ObjectId[], names: ByteString[]): ObjectId[];
}

const QUERIES: readonly Query[] = [{
  option: "fork-point",
  fewestOperands: 1,
  printed: 1,
  answers: (cli, [, tip = commitNamed(cli, "HEAD")], [ref]) =>
    [forkPoint(cli, ref!, tip)].filter((id) => id !== undefined),
}, {
  option: "is-ancestor",
  fewestOperands: 2,
  printed: 0,
  answers: ({ repo }, [ancestor, ...descendants]) =>
    descendants.length === 1
      ? descendants.filter((id) => isAncestor(repo.objects, ancestor!, id))
      : die("Give --is-ancestor two commits: the ancestor and the descendant"),
}, {
  option: "independent",
  fewestOperands: 1,
  printed: Infinity,
  answers: ({ repo }, ids) => independentOf(repo.objects, ids),
}, {
  option: "octopus",
  fewestOperands: 1,
  printed: 1,
  answers: ({ repo }, ids) => octopusBases(repo.objects, ids),
}, {
  fewestOperands: 2,
  printed: 1,
  answers: ({ repo }, [first, ...others]) => mergeBases(repo.objects, first!, others),
}];

/** `git merge-base` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  if (o.flag("all")) refuseTogether(o, "is-ancestor", "independent", "all");
  const ids = o.rest.map((name) => commitNamed(cli, name));
  const query = QUERIES.find(({ option }) => option === undefined || o.flag(option))!;
  if (ids.length < query.fewestOperands) throw usageError("", USAGE);

  const answers = query.answers(cli, ids, o.rest);
  cli.out(joinLines(o.flag("all") ? answers : answers.slice(0, query.printed)));
  return answers.length > 0 ? 0 : 1;
}
