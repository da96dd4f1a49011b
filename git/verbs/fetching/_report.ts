/**
 * The output of a fetch: the table of git-fetch, "Output", and `FETCH_HEAD`.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { peelTo } from "../../objects/object_store.ts";
import { prettyRef } from "../../refs/refspec.ts";
import { anonymousUrl } from "../../transport/remote.ts";
import type { Context } from "../context.ts";
import { kindOf, type RefChange } from "./ref_changes.ts";
import type { FetchedHead } from "./_selection.ts";

/** A line of the table. */
export interface Row {
  flag: string;
  summary: ByteString;
  from: ByteString;
  to: ByteString;
  reason?: string;
}

/** The bounds of the column of sources. A longer name does not push the other lines aside. */
const MIN_SOURCE_WIDTH = 10;
const MAX_SOURCE_WIDTH = 32;

const NAMESPACES = [
  ["refs/heads/", "branch"],
  ["refs/tags/", "tag"],
  ["refs/remotes/", "remote-tracking branch"],
] as const;

function nounOf(name: ByteString): string | undefined {
  return NAMESPACES.find(([prefix]) => name.startsWith(prefix))?.[1];
}

function shortUrl(url: ByteString): ByteString {
  return anonymousUrl(url).replace(/(?<=.)(\.git)?\/*$/, "");
}

function outcomeOf(context: Context, change: RefChange): Omit<Row, "from" | "to"> {
  const range = (dots: string) =>
    context.abbrev(change.oldId) + dots + context.abbrev(change.newId);

  switch (change.verdict) {
    case "unchanged":
      return { flag: "=", summary: "[up to date]" };
    case "created":
      return { flag: "*", summary: `[new ${kindOf(change.source!)}]` };
    case "fast-forward":
      return { flag: " ", summary: range("..") };
    case "forced":
      return { flag: "+", summary: range("..."), reason: "forced update" };
    case "tag-moved":
      return { flag: "t", summary: "[tag update]" };
    case "pruned":
      return { flag: "-", summary: "[deleted]" };
    case "tag-kept":
      return { flag: "!", summary: "[rejected]", reason: "would clobber existing tag" };
    case "not-fast-forward":
      return { flag: "!", summary: "[rejected]", reason: "non-fast-forward" };
  }
}

/** The line for a local ref. */
export function rowOfChange(context: Context, change: RefChange): Row {
  const { source = "(none)", name, error } = change;
  return {
    ...outcomeOf(context, change),
    ...error && { flag: "!", reason: "unable to update local ref" },
    from: source === "HEAD" ? "" : prettyRef(source),
    to: prettyRef(name),
  };
}

/** The line for a ref that only goes to `FETCH_HEAD`. */
export function rowOfHead({ source: { name } }: FetchedHead): Row {
  return { flag: "*", summary: nounOf(name) ?? "branch", from: prettyRef(name), to: "FETCH_HEAD" };
}

/** Writes `*` for the name that ends the other one, as `fetch.output=compact` asks. */
function compacted(row: Row): Row {
  const { from, to } = row;
  if (`/${to}`.endsWith(`/${from}`)) return { ...row, to: `${to.slice(0, -from.length)}*` };
  return from.endsWith(`/${to}`) ? { ...row, from: `${from.slice(0, -to.length)}*` } : row;
}

/** Prints the table, unless it is empty. */
export function printRows(context: Context, url: ByteString, rows: readonly Row[]): void {
  if (rows.length === 0) return;

  const isCompact = context.config.get("fetch.output")?.toLowerCase() === "compact";
  const shown = isCompact ? rows.map(compacted) : rows;
  const summaryWidth = 2 * context.abbrevLength + "...".length;
  const sourceWidth = shown.reduce(
    (width, { from }) => from.length > MAX_SOURCE_WIDTH ? width : Math.max(width, from.length),
    MIN_SOURCE_WIDTH,
  );

  const lines = shown.map(({ flag, summary, from, to, reason }) =>
    ` ${flag} ${summary.padEnd(summaryWidth)} ${from.padEnd(sourceWidth)} -> ${to}` +
    `${reason === undefined ? "" : `  (${reason})`}\n`
  );
  context.err(`From ${shortUrl(url)}\n${lines.join("")}`);
}

/** Says which symbolic refs lead nowhere once some refs are gone. */
export function printDangling(
  context: Context,
  symbolicRefs: readonly { name: ByteString; symbolic?: ByteString }[],
  gone: readonly RefChange[],
  isDryRun: boolean,
): void {
  for (const { name, symbolic } of symbolicRefs) {
    if (!gone.some((change) => change.name === symbolic && change.error === undefined)) continue;
    context.err(`   (${name} ${isDryRun ? "would point" : "now points"} to nothing)\n`);
  }
}

/** The lines of `FETCH_HEAD`. Those to merge come first, since the name means the first line. */
export function fetchHeadText(
  { repo }: Context,
  url: ByteString,
  heads: readonly FetchedHead[],
): ByteString {
  const origin = shortUrl(url).replaceAll("\n", "\\n");
  let merged = "";
  let others = "";

  for (const { source: { name, id }, forMerge } of heads) {
    const noun = nounOf(name);
    const what = noun === undefined ? `'${name}'` : `${noun} '${prettyRef(name)}'`;
    const description = name === "HEAD" ? origin : `${what} of ${origin}`;
    if (forMerge && peelTo(repo.objects, id, "commit") !== undefined) {
      merged += `${id}\t\t${description}\n`;
    } else others += `${id}\tnot-for-merge\t${description}\n`;
  }
  return merged + others;
}
