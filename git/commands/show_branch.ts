/**
 * `git show-branch`: which branches have which commits, down to the first that all have.
 *
 * @module
 */
import { currentBranch } from "../revision.ts";
import { type ByteString, joinLines } from "../_bytes.ts";
import { octopusBases, removeRedundant } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { subjectOf } from "../pretty.ts";
import { prettyRef } from "../refspec.ts";
import { walkCommits, type WalkedCommit } from "../rev_list.ts";
import { die } from "../verbs/context.ts";
import { hasWildcard, wildmatch } from "../wildmatch.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions, refuseTogether } from "./_options.ts";

interface Branch {
  name: ByteString;
  id: ObjectId;
}

function chooseBranches(cli: Cli, o: Options): Branch[] {
  const under = (prefix: string) =>
    cli.repo.refs.list(prefix).filter(({ broken }) => !broken).map(({ name }) => prettyRef(name));
  const names = o.rest.flatMap((word) =>
    hasWildcard(word)
      ? under("refs/").filter((name) => wildmatch(word.replace(/^(refs\/)?heads\//, ""), name))
      : word
  );
  if (o.flag("all") || (o.rest.length <= Number(o.flag("topics")) && !o.flag("remotes"))) {
    names.push(...under("refs/heads/"));
  }
  if (o.flag("all") || o.flag("remotes")) names.push(...under("refs/remotes/"));
  if (o.flag("current")) names.push(currentBranch(cli.repo) ?? "HEAD");
  return Array.from(
    new Set(names),
    (name) => ({ name, id: cli.tryCommit(name) ?? die(`Cannot find an object named '${name}'`) }),
  );
}

/** Names like `main~2`: along first parents where possible. */
function nameCommits(
  commits: readonly WalkedCommit[],
  branches: readonly Branch[],
): Map<ObjectId, ByteString> {
  const names = new Map(branches.toReversed().map(({ id, name }) => [id, name]));
  for (const width of [1, Infinity]) {
    for (const { id, parents } of commits) {
      const name = names.get(id);
      if (name === undefined) continue;
      parents.slice(0, width).forEach((parent, i) => {
        if (!names.has(parent)) {
          names.set(
            parent,
            i > 0 ? `${name}^${i + 1}` : name.replace(
              /(?:\^|~(\d+))?$/,
              (end, steps = 1) => end ? `~${Number(steps) + 1}` : "^",
            ),
          );
        }
      });
    }
  }
  return names;
}

const OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["r", "remotes"] },
  { names: ["current"] },
  { names: ["topo-order"], unread: "harmless" },
  { names: ["date-order"] },
  { names: ["sparse"] },
  { names: ["more"], kind: "optional" },
  { names: ["list"] },
  { names: ["merge-base"] },
  { names: ["independent"] },
  { names: ["no-name"] },
  { names: ["sha1-name"] },
  { names: ["topics"] },
  { names: ["color"], kind: "optional", unread: "ignored" },
  { names: ["g", "reflog"], kind: "optional", unread: "refused" },
];

/** `git show-branch` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args.length > 0 ? args : cli.config.all("showbranch.default"),
    OPTIONS,
    "git show-branch [options] [BRANCH...]",
  );
  const { objects } = cli.repo;
  const branches = chooseBranches(cli, o), tips = branches.map(({ id }) => id);
  refuseTogether(o, "merge-base", "independent", "list");
  if (tips.length === 0) cli.err("There are no branches to compare.\n");
  if (o.lastOf("merge-base", "independent")) {
    const found = (o.flag("independent") ? removeRedundant : octopusBases)(objects, tips);
    cli.out(joinLines(found));
    return found.length > 0 ? 0 : 1;
  }
  const subject = (id: ObjectId) =>
    subjectOf(readCommit(objects, id).message).replace(/^\[PATCH\] /, "");
  const current = branches.findIndex(({ name }) => name === currentBranch(cli.repo));
  let more = o.flag("list") ? -1 : Number(o.text("more") ?? o.flag("more"));
  const several = branches.length > 1;
  if (several || more < 0) {
    branches.forEach(({ name, id }, i) =>
      cli.out(
        `${more < 0 ? "" : " ".repeat(i)}${i === current ? "*" : more < 0 ? " " : "!"} [${name}] ${
          subject(id)
        }\n`,
      )
    );
  }
  if (more < 0) return 0;
  if (several) cli.out(`${"-".repeat(branches.length)}\n`);
  const commits = [
    ...walkCommits(objects, {
      include: tips.toReversed(),
      order: o.flag("date-order") ? "date" : "topo",
    }),
  ];
  const names = nameCommits(commits, branches);
  const reached = tips.map((id) => new Set([id]));
  let common = false;
  for (const { id, parents } of commits) {
    const having = reached.filter((set) => set.has(id));
    for (const set of having) for (const parent of parents) set.add(parent);
    const everywhere = having.length === tips.length, merge = parents.length > 1;
    common ||= everywhere;
    if (
      (o.flag("topics") && !everywhere && reached[0]!.has(id)) ||
      (several && merge && !o.flag("sparse") && having.length === 1 && !tips.includes(id))
    ) continue;
    if (several) {
      cli.out(
        `${
          reached.map((set, i) => !set.has(id) ? " " : merge ? "-" : i === current ? "*" : "+")
            .join(
              "",
            )
        } `,
      );
    }
    cli.out(
      `${o.flag("no-name") ? "" : `[${o.flag("sha1-name") ? cli.abbrev(id) : names.get(id)}] `}${
        subject(id)
      }\n`,
    );
    if (common && more-- === 0) break;
  }
  return 0;
}
