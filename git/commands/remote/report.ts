/** The text of `git remote show`: the addresses of a remote, then a few tables. */
import { type ByteString, compareByteStrings } from "../../_bytes.ts";
import { parseBool } from "../../config.ts";
import { isFastForward } from "../../merge_base.ts";
import {
  findAbbreviated,
  isLeftOut,
  mapRef,
  parseRefspec,
  type Refspec,
  unmapRef,
} from "../../refs/refspec.ts";
import type { Remote } from "../../transport/remote.ts";
import { sourceRefName } from "../../verbs/push_plan.ts";
import type { Context } from "../../verbs/context.ts";
import { fetchesInto } from "./footprint.ts";
import type { Survey } from "./survey.ts";

type Row = readonly ByteString[];

/** A source and a destination of a push. An empty source deletes. */
type Route = readonly [source: ByteString, destination: ByteString];

const NOT_ASKED = " (the remote was not asked)";

/** The words for the values of `branch.<name>.rebase` that are not booleans. */
const REBASE_MODES = new Map([
  ["interactive", "is rebased, with a todo list, onto"],
  ["i", "is rebased, with a todo list, onto"],
  ["merges", "is rebased, keeping merges, onto"],
  ["m", "is rebased, keeping merges, onto"],
]);

function shortBranch(name: ByteString): ByteString {
  return name.replace(/^refs\/heads\//, "");
}

function compareRows(left: Row, right: Row): number {
  return compareByteStrings(left.join("\0"), right.join("\0"));
}

/** Lays out sorted rows below a heading. A table without rows is left out. */
function table(heading: ByteString, rows: readonly Row[]): ByteString {
  if (rows.length === 0) return "";
  const widths = rows[0]!.map((_, column) =>
    rows.reduce((width, row) => Math.max(width, row[column]!.length), 0)
  );
  const lines = rows.toSorted(compareRows).map((row) =>
    // floor-ignore: formatTable() escapes bytes of ref names, and sets columns two spaces apart
    row.map((cell, column) => column === row.length - 1 ? cell : cell.padEnd(widths[column]!))
  );
  return `  ${heading}:\n${lines.map((cells) => `    ${cells.join(" ")}\n`).join("")}`;
}

function defaultBranchText(survey: Survey | undefined): ByteString {
  if (survey === undefined) return "  HEAD branch: (not queried)\n";
  const { defaults } = survey;
  if (defaults.length <= 1) return `  HEAD branch: ${defaults[0] ?? "(unknown)"}\n`;
  return `  HEAD branch: one of these\n${defaults.map((name) => `    ${name}\n`).join("")}`;
}

/** The short name on the remote of a ref that was fetched from there. */
function sourceOf({ fetch }: Remote, name: ByteString): ByteString {
  const sources = fetch.filter(({ excludes }) => !excludes).map((spec) => unmapRef(spec, name));
  return shortBranch(sources.find((source) => source !== undefined) ?? name);
}

function fetchedRows({ repo }: Context, remote: Remote): Row[] {
  return repo.refs.list()
    .filter(({ name, symbolic }) => symbolic === undefined && fetchesInto(remote, name))
    .map(({ name }) => [sourceOf(remote, name)]);
}

function stateRows({ repo }: Context, remote: Remote, survey: Survey): Row[] {
  const wanted = remote.fetch.filter(({ excludes }) => !excludes);
  const present = [...survey.refs.keys()].flatMap((name): Row[] => {
    const copies = wanted.flatMap((refspec) => mapRef(refspec, name) ?? []);
    if (copies.length === 0) return [];
    if (isLeftOut(remote.fetch, name)) return [[shortBranch(name), "skipped"]];
    const isTracked = copies.some((copy) => repo.refs.exists(copy));
    const state = isTracked ? "tracked" : `new (not yet fetched into remotes/${remote.name})`;
    return [[shortBranch(name), state]];
  });
  const gone = survey.stale.map((name) => [sourceOf(remote, name), "stale (gone from the remote)"]);
  return [...present, ...gone];
}

function pullRows(context: Context, remote: Remote): Row[] {
  const { config } = context;
  const pulls = config.subsections("branch").flatMap((branch) => {
    const upstreams = config.all(`branch.${branch}.merge`).map(shortBranch);
    if (config.get(`branch.${branch}.remote`) !== remote.name || upstreams.length === 0) return [];

    const { value } = config.entry(`branch.${branch}.rebase`) ?? { value: "false" };
    const rebase = parseBool(value) ? "rebases onto remote" : REBASE_MODES.get(value!);
    if (rebase !== undefined && upstreams.length > 1) {
      context.error(`The branch ${branch} is set to rebase, but has several upstreams`);
    }
    return [{ branch, rebase, upstreams: upstreams.join(" and with remote ") }];
  });

  // "merges with" is a letter shorter than "rebases onto".
  const merge = `${pulls.some(({ rebase }) => rebase) ? " " : ""}merges with remote`;
  return pulls.map(({ branch, rebase, upstreams }) => [branch, `${rebase ?? merge} ${upstreams}`]);
}

/** The refs that a refspec would push now. */
function routesOf(context: Context, refspec: Refspec, survey: Survey): Route[] {
  const { source, destination } = refspec;
  const local = (prefix?: ByteString) => context.repo.refs.list(prefix).map(({ name }) => name);
  if (refspec.selects === "shared") {
    return local("refs/heads/").filter((name) => survey.refs.has(name)).map((name) => [name, name]);
  }
  if (refspec.selects === "glob") {
    return local().flatMap((name): Route[] => {
      const target = mapRef({ ...refspec, destination: destination ?? source }, name);
      return target === undefined ? [] : [[name, target]];
    });
  }

  const target = destination ?? sourceRefName(context, source) ?? source;
  return [[source, findAbbreviated(survey.refs.values(), target)?.name ?? target]];
}

/** What a push would do along a route; `undefined` if its source does not exist. */
function forecast(context: Context, [source, target]: Route, survey: Survey): string | undefined {
  const { objects } = context.repo;
  const theirs = survey.refs.get(target)?.id;
  const ours = source && context.tryRevision(source);
  if (ours && theirs) {
    const losesCommits = ours !== theirs &&
      !(objects.has(theirs) && isFastForward(objects, theirs, ours));
    return losesCommits ? "local out of date" : ours === theirs ? "up to date" : "fast-forwardable";
  }
  return ours ? "create" : source ? undefined : "delete";
}

function pushRows(context: Context, remote: Remote, survey: Survey | undefined): Row[] {
  const refspecs = remote.push.length > 0 ? remote.push : [parseRefspec(":", "push")];
  return refspecs.filter(({ excludes }) => !excludes).flatMap((refspec): Row[] => {
    const verb = refspec.force ? "forces to" : "pushes to";
    if (survey === undefined) {
      const source = refspec.selects === "shared" ? "(matching)" : refspec.source || "(delete)";
      return [[source, verb, refspec.destination || source]];
    }

    return routesOf(context, refspec, survey).flatMap((route) => {
      const [source, target] = route;
      const outcome = isLeftOut(refspecs, source) ? undefined : forecast(context, route, survey);
      if (outcome === undefined) return [];
      return [[shortBranch(source) || "(none)", verb, shortBranch(target), `(${outcome})`]];
    });
  });
}

/** Describes a remote. Without a survey, it tells only what the repository knows. */
export function describeRemote(context: Context, remote: Remote, survey?: Survey): ByteString {
  const caveat = survey ? "" : NOT_ASKED;
  const branches = survey ? stateRows(context, remote, survey) : fetchedRows(context, remote);
  const pushUrls = remote.pushUrls.length > 0 ? remote.pushUrls : ["(no URL)"];
  return [
    `* remote ${remote.name}\n`,
    `  Fetch URL: ${remote.urls[0] ?? "(no URL)"}\n`,
    ...pushUrls.map((url) => `  Push  URL: ${url}\n`),
    defaultBranchText(survey),
    table(`The branches of the remote${caveat}`, branches),
    table("The branches that pull from here", pullRows(context, remote)),
    remote.mirror
      ? "  A push mirrors all refs.\n"
      : table(`A push sends the refs below${caveat}`, pushRows(context, remote, survey)),
  ].join("");
}
