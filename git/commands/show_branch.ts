/**
 * `git show-branch`: which branches have which commits, down to the first that all have.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { currentBranch } from "../revision.ts";
import { type ByteString, joinLines } from "../_bytes.ts";
import { independentOf, octopusBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { subjectOf } from "../history/message_parts.ts";
import { prettyRef } from "../refs/refspec.ts";
import { walkCommits, type WalkedCommit } from "../rev_list.ts";
import { die } from "../verbs/context.ts";
import { hasWildcard, matchesGlob } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
} from "../verbs/option_parser.ts";

/** A column of the table. */
interface Branch {
  readonly name: ByteString;
  readonly id: ObjectId;
  readonly isCurrent: boolean;
}

/** A row of the table: a commit, and for each column whether that branch has it. */
interface Row extends WalkedCommit {
  readonly cells: readonly boolean[];
}

/** The operands that the options stand for. */
function impliedOperands(o: Options, current: ByteString): ByteString[] {
  const namesEnough = o.rest.length > (o.flag("topics") ? 1 : 0);
  const scope = ["all", "remotes"].find((name) => o.flag(name)) ?? (namesEnough ? "none" : "local");
  const folders = { all: ["heads", "remotes"], local: ["heads"], remotes: ["remotes"] }[scope] ??
    [];
  return [...folders.map((folder) => `refs/${folder}/*`), ...o.flag("current") ? [current] : []];
}

function columnsOf(cli: Cli, o: Options): Branch[] {
  const current = currentBranch(cli.repo);
  const refs = cli.repo.refs.list("refs/").filter(({ broken }) => !broken).map(({ name }) => name);
  const matching = (glob: ByteString) =>
    refs.filter((ref) =>
      matchesGlob(glob.replace(/^heads\//, ""), glob.startsWith("refs/") ? ref : prettyRef(ref))
    );

  const names = [...o.rest, ...impliedOperands(o, current ?? "HEAD")].flatMap((word) =>
    hasWildcard(word) ? matching(word).map(prettyRef) : word
  );
  return Array.from(
    new Set(names),
    (name) => ({
      name,
      id: cli.tryCommit(name) ?? die(`Cannot find an object named '${name}'`),
      isCurrent: name === current,
    }),
  );
}

/** A way to a commit: some first parents down from a branch, or from another parent of a merge. */
interface Route {
  readonly start: ByteString;
  readonly steps: number;
  readonly isDetour: boolean;
}

function routeText({ start, steps }: Route): ByteString {
  return start + (["", "^"][steps] ?? `~${steps}`);
}

/** Each commit takes the best of the routes that its children offer: the first without a detour. */
function routesTo(
  commits: readonly WalkedCommit[],
  branches: readonly Branch[],
): Map<ObjectId, Route> {
  const offers = new Map<ObjectId, Route[]>();
  const offersFor = (id: ObjectId) => getOrInsert(offers, id, () => []);
  for (const { id, name } of branches) {
    offersFor(id).push({ start: name, steps: 0, isDetour: false });
  }

  return new Map(commits.map(({ id, parents }) => {
    const route = offersFor(id).find(({ isDetour }) => !isDetour) ?? offersFor(id)[0]!;
    parents.forEach((parent, at) =>
      offersFor(parent).push(
        at === 0
          ? { ...route, steps: route.steps + 1 }
          : { start: `${routeText(route)}^${at + 1}`, steps: 0, isDetour: true },
      )
    );
    return [id, route];
  }));
}

/** The whole history of some branches, with each column filled by a walk of its own. */
function tableOf(
  { repo: { objects } }: Cli,
  tips: readonly ObjectId[],
  order: "date" | "topo",
): Row[] {
  const histories = tips.map((tip) =>
    new Set(Array.from(walkCommits(objects, { include: [tip] }), ({ id }) => id))
  );
  return Array.from(
    walkCommits(objects, { include: tips.toReversed(), order }),
    ({ id, parents }) => ({ id, parents, cells: histories.map((history) => history.has(id)) }),
  );
}

/** The rows worth showing, down to `more` below the first that all branches have. */
function excerptOf(
  table: readonly Row[],
  tips: readonly ObjectId[],
  o: Options,
  more: number,
): Row[] {
  const isCommon = ({ cells }: Row) => cells.every(Boolean);
  const isPrivateMerge = ({ id, parents, cells }: Row) =>
    parents.length > 1 && cells.filter(Boolean).length === 1 && !tips.includes(id);
  const omissions = [
    ...o.flag("sparse") ? [] : [isPrivateMerge],
    ...o.flag("topics") ? [({ cells }: Row) => cells[0]] : [],
  ];

  const rows = table.filter((row) => isCommon(row) || !omissions.some((omits) => omits(row)));
  const fork = rows.findIndex(isCommon);
  return fork < 0 ? rows : rows.slice(0, fork + 1 + more);
}

function caption(cli: Cli, id: ObjectId, label: ByteString | undefined): ByteString {
  const subject = subjectOf(readCommit(cli.repo.objects, id).message).replace(/^\[PATCH\] /, "");
  return label === undefined ? subject : `[${label}] ${subject}`;
}

function listView(cli: Cli, branches: readonly Branch[]): ByteString[] {
  return branches.map(({ id, name, isCurrent }) =>
    `${isCurrent ? "*" : " "} ${caption(cli, id, name)}`
  );
}

function tableView(cli: Cli, branches: readonly Branch[], o: Options, more: number): ByteString[] {
  const tips = branches.map(({ id }) => id);
  const table = tableOf(cli, tips, o.flag("date-order") ? "date" : "topo");
  const rows = excerptOf(table, tips, o, more);

  const routes = routesTo(table, branches);
  const labelOf = (id: ObjectId) =>
    o.flag("sha1-name") ? cli.abbrev(id) : routeText(routes.get(id)!);
  const captions = rows.map(({ id }) =>
    caption(cli, id, o.flag("no-name") ? undefined : labelOf(id))
  );
  if (branches.length < 2) return captions;

  const rule = "-".repeat(branches.length);
  const signs = branches.map(({ isCurrent }) => isCurrent ? "*" : "+");
  const marginOf = ({ cells, parents }: Row) =>
    Array.from(parents.length > 1 ? rule : signs, (sign, at) => cells[at] ? sign : " ").join("");
  return [
    ...listView(cli, branches).map((line, at) => " ".repeat(at) + line.replace(/^ /, "!")),
    rule,
    ...rows.map((row, at) => `${marginOf(row)} ${captions[at]}`),
  ];
}

const OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["color"], kind: "optional", unread: "harmless" },
  { names: ["current"] },
  { names: ["date-order"] },
  { names: ["independent"] },
  { names: ["list"] },
  { names: ["merge-base"] },
  { names: ["more"], kind: "optional" },
  { names: ["no-name"] },
  { names: ["g", "reflog"], kind: "optional", unread: "refused" },
  { names: ["r", "remotes"] },
  { names: ["sha1-name"] },
  { names: ["sparse"] },
  { names: ["topics"] },
  { names: ["topo-order"], unread: "harmless" },
];

/** `git show-branch` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args.length > 0 ? args : cli.config.all("showbranch.default"),
    OPTIONS,
    "git show-branch [options] [BRANCH...]",
  );
  refuseTogether(o, "merge-base", "independent", "list");
  const branches = columnsOf(cli, o);
  const tips = branches.map(({ id }) => id);
  const more = Number(o.text("more") ?? o.flag("more"));

  const views = {
    "independent": () => independentOf(cli.repo.objects, tips),
    "list": () => listView(cli, branches),
    "merge-base": () => octopusBases(cli.repo.objects, tips),
  };
  const [, view] = Object.entries(views).find(([option]) => o.flag(option)) ?? [];
  const lines = view?.() ?? (more < 0 ? views.list() : tableView(cli, branches, o, more));

  cli.out(joinLines(lines));
  if (branches.length === 0) cli.err("There are no branches to compare.\n");
  return branches.length > 0 && lines.length === 0 ? 1 : 0;
}
