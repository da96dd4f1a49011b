/**
 * The commits of a merge, and its message.
 *
 * @module
 */
import { isPermitted } from "../../../_internal/permissions.ts";
import { type ByteString, joinLines, toByteString } from "../../_bytes.ts";
import { readFileIfAny, readTextIfAny } from "../../_files.ts";
import { independentOf } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { mustRead, peelTo, readTag } from "../../objects/object_store.ts";
import { formatMessage } from "../../history/pretty.ts";
import { subjectOf } from "../../history/message_parts.ts";
import { walkCommits } from "../../rev_list.ts";
import { refsCalled } from "../../revision.ts";
import { verifyObject } from "../signing.ts";
import type { MergeRevisionsOptions } from "../merge.ts";
import { matchesGlob } from "../../text/glob.ts";
import { type Context, die } from "../context.ts";
import { readForReuse } from "../commit_encoding.ts";
import { commentCharacter } from "../message.ts";

/** Commits that a summary lists for each branch. */
const DEFAULT_LOG_LENGTH = 20;
const SIGNATURE = /^-----BEGIN (PGP SIGNATURE|PGP MESSAGE|SIGNED MESSAGE|SSH SIGNATURE)-----[^]*/m;

/** A commit to merge. */
export interface MergeHead {
  /** As the user called it. */
  name: ByteString;
  id: ObjectId;
  /** Its description in the message: a kind and a name. */
  kind: "branch" | "tag" | "remote" | "commit" | "HEAD";
  label: ByteString;
  /** Repository it came from; `.` for this one. */
  source: ByteString;
  /** The annotated tag that names it. */
  tag?: ObjectId;
  /** Name used for lists of commits. */
  origin: ByteString;
}

/** A revision that goes back from a name along first parents, or with `~0` stays there. */
const ANCESTRY = /^(?<stem>.*?)(?:~0+|(?<back>\^+|~\d*))?$/s;
const KIND_BY_NAMESPACE = new Map<string | undefined, MergeHead["kind"]>([["heads", "branch"], [
  "remotes",
  "remote",
], ["tags", "tag"]]);

/** A commit to merge, with the words that the message has for it. */
export function describeHead(context: Context, name: ByteString, id: ObjectId): MergeHead {
  const { repo } = context;
  const { stem = name, back } = ANCESTRY.exec(name)!.groups!;
  const object = context.tryRevision(name) ?? id;
  const head = { name, id, ...object !== id && { tag: object } };

  // Only a branch lends its name to its ancestors.
  const [ref] = refsCalled(repo, stem === name ? name : `refs/heads/${stem}`);
  const kind = KIND_BY_NAMESPACE.get(ref && repo.refs.resolve(ref.name)!.target.split("/")[1]);
  if (kind === undefined) {
    const source = `${object === id ? "commit" : "tag"} '${name}'`;
    return { ...head, kind: "HEAD", source, label: source, origin: source };
  }

  const label = `'${stem}'${back ? " (early part)" : ""}`;
  const origin = kind === "tag" ? `tag ${label}` : back ? label : stem;
  return { ...head, kind, source: ".", label, origin };
}

/** The commits that the last fetch marked for merging. */
export function fetchedHeads(
  context: Context,
  text = readTextIfAny(context.gitPath("FETCH_HEAD")) ?? "",
): MergeHead[] {
  const out: MergeHead[] = [];
  for (const line of text.split("\n")) {
    const [id, note, what] = line.split("\t");
    if (id === undefined || id === "" || note !== "") continue;
    const commit = peelTo(context.repo.objects, id, "commit") ??
      die(`FETCH_HEAD has a line that names no commit: ${line}`);
    const match = /^(?:(branch|tag|remote-tracking branch|commit) )?'(.*?)'(?: of (.*))?$/.exec(
      what ?? "",
    );
    const word = match?.[1];
    const kind = match === null
      ? "HEAD"
      : word === "remote-tracking branch"
      ? "remote"
      : (word ?? "commit") as MergeHead["kind"];
    const label = match === null ? (what ?? "") : `'${match[2]}'`;
    const made: MergeHead = {
      name: id,
      id: commit,
      kind,
      label,
      source: match === null ? label : match[3] ?? ".",
      origin: match === null
        ? label
        : (match[3] ?? ".") === "."
        ? kind === "tag" ? `tag ${label}` : match[2]!
        : `${kind === "tag" ? "tag " : ""}${label} of ${match[3]}`,
    };
    if (kind === "tag" && context.repo.objects.describe(id)?.type === "tag") made.tag = id;
    out.push(made);
  }
  return out;
}

/** The fetched heads that a message names: all but the ancestors of another head or of `HEAD`. */
export function mentionedHeads({ repo }: Context, fetched: readonly MergeHead[]): MergeHead[] {
  const ids = fetched.map(({ id }) => id);
  const tips = new Set(independentOf(repo.objects, ids.concat(repo.head() ?? [])));
  return fetched.filter(({ id }) => tips.has(id));
}

/** The nouns for one and for several heads of each kind, in the order in which a title has them. */
const NOUNS = {
  HEAD: ["HEAD", "HEAD"],
  branch: ["branch", "branches"],
  remote: ["remote-tracking branch", "remote-tracking branches"],
  tag: ["tag", "tags"],
  commit: ["commit", "commits"],
};

/** Returns a head's part of the title, with the punctuation before it. Its neighbors decide both. */
function titleWords(
  { kind, label, source }: MergeHead,
  before?: MergeHead,
  after?: MergeHead,
): ByteString {
  const sharesSource = (other?: MergeHead) => other?.source === source;
  const sharesNoun = (other?: MergeHead) => sharesSource(other) && other!.kind === kind;
  const ending = sharesSource(after) || source === "." ? "" : ` of ${source}`;
  if (sharesNoun(before)) return `${sharesNoun(after) ? "," : " and"} ${label}${ending}`;

  const mark = before === undefined ? "" : sharesSource(before) ? "," : ";";
  const noun = NOUNS[kind][Number(sharesNoun(after))];
  if (kind === "HEAD") return `${mark} ${sharesSource(after) ? noun : source}`;
  return `${mark} ${noun} ${label}${ending}`;
}

/** Whether `merge.suppressDest` leaves a branch out of titles. */
function goesWithoutSaying({ config }: Context, branch: ByteString): boolean {
  const values = config.all("merge.suppressdest");
  const patterns = values.length === 0
    ? ["main", "master"]
    : values.slice(values.lastIndexOf("") + 1);
  return patterns.some((pattern) => matchesGlob(pattern, branch));
}

/** The first line of a merge's message. */
export function mergeTitle(
  context: Context,
  heads: readonly MergeHead[],
  into: ByteString | undefined,
): ByteString {
  const sources = heads.map(({ source }) => source);
  const kinds = Object.keys(NOUNS);
  const sorted = heads.toSorted((a, b) =>
    sources.indexOf(a.source) - sources.indexOf(b.source) ||
    kinds.indexOf(a.kind) - kinds.indexOf(b.kind)
  ).filter(({ kind, source }, at, all) => kind !== "HEAD" || all[at - 1]?.source !== source);

  const words = sorted.map((head, at) => titleWords(head, sorted[at - 1], sorted[at + 1]));
  const target = into !== undefined && goesWithoutSaying(context, into)
    ? ""
    : ` into ${into ?? "HEAD"}`;
  return `Merge${words.join("")}${target}\n`;
}

/** Lists the commits that `tip` would gain from some heads, newest first. */
function incoming(
  { repo }: Context,
  tip: ObjectId | undefined,
  heads: readonly MergeHead[],
  maxParents?: number,
): ObjectId[] {
  const range = {
    include: heads.map(({ id }) => id),
    exclude: [tip ?? []].flat(),
    maxParents,
  };
  return Array.from(walkCommits(repo.objects, range), ({ id }) => id);
}

/** The list of commits that a merge brings, for `--log`. */
export function mergeLog(
  context: Context,
  heads: readonly MergeHead[],
  limit: number,
  tip: ObjectId | undefined = context.repo.head(),
): ByteString {
  const lists = limit > 0
    ? heads.map((head) => ({ ...head, ids: incoming(context, tip, [head], 1) }))
    : [];
  const entry = (id: ObjectId, at: number) =>
    `  ${at === limit ? "..." : subjectOf(readForReuse(context, id).message) || id}`;

  return lists.map(({ ids, origin, kind, source }) => {
    const total = ids.length > limit ? ` (${ids.length} commits)` : "";
    const about = kind === "branch" && source === "." ? branchDescription(context, origin) : "";
    return `\n* ${origin}:${total}\n${about}${joinLines(ids.slice(0, limit + 1).map(entry))}`;
  }).join("");
}

/** The message that is offered for a squashed merge: the log of all that it brings. */
export function squashedLog(context: Context, heads: readonly MergeHead[]): ByteString {
  const format = { style: "medium", abbrev: (id: ObjectId) => context.abbrev(id) } as const;
  const entries = incoming(context, context.repo.head(), heads).map((id) =>
    `commit ${id}\n${formatMessage(id, readForReuse(context, id), format)}`
  );
  return ["Squashed commit of the following:\n", ...entries].join("\n");
}

/** How many commits a message lists, by `--log` and `merge.log`. */
export function logLength(context: Context, logOption: ByteString | boolean | undefined): number {
  const configured = context.config.entry("merge.log") ?? context.config.entry("merge.summary");
  let limit = 0;
  if (logOption !== undefined) {
    limit = logOption === true ? DEFAULT_LOG_LENGTH : logOption === false ? 0 : Number(logOption);
  } else if (configured !== undefined) {
    const { value } = configured;
    limit = value !== undefined && /^\d+$/.test(value)
      ? Number(value)
      : context.config.bool(configured.key, false)
      ? DEFAULT_LOG_LENGTH
      : 0;
  }
  return limit;
}

/** The message of a merge into `branch`. */
export function mergeMessage(
  context: Context,
  options: MergeRevisionsOptions,
  heads: readonly MergeHead[],
  branch: ByteString | undefined,
): ByteString {
  const messages = options.message ?? [];
  const given = options.file;
  const body = given !== undefined
    ? toByteString(
      readFileIfAny(context.fileArgument(given)) ?? die(`Cannot read '${given}'`),
    )
    : messages.length > 0
    ? `${messages.join("\n\n")}\n`
    : undefined;
  let out = body ??
    mergeTitle(context, heads, options.intoName ?? branch);
  const limit = logLength(context, options.log);
  if (body === undefined || limit > 0) out += tagMessages(context, heads);
  return out + mergeLog(context, heads, limit);
}

function branchDescription({ config }: Context, branch: ByteString): ByteString {
  const text = config.bool("merge.branchdesc") ? config.get(`branch.${branch}.description`) : "";
  return text ? joinLines(text.replace(/\n$/, "").split("\n").map((line) => `  : ${line}`)) : "";
}

/** The messages of the annotated tags that are merged, each with the check of its signature as a comment. */
export function tagMessages(context: Context, heads: readonly MergeHead[]): ByteString {
  const tagged = heads.filter(({ tag }) => tag !== undefined);
  const commented = (text: ByteString) =>
    joinLines(
      text.replace(/\n$/, "").split("\n").map((line) =>
        commentCharacter(context) + (line && ` ${line}`)
      ),
    );
  const parts = tagged.map(({ tag, origin }) => {
    const { message } = readTag(context.repo.objects, tag!);
    const body = message.replace(SIGNATURE, "");
    const title = tagged.length > 1 ? commented(origin) : "";
    const text = `\n${title}${body}${/[^\n]$/.test(body) ? "\n" : ""}`;
    if (body === message) return text;
    const check = isPermitted({ name: "run" }) ? verifyObject(context, tag!).report : "";
    return `${text}\n${commented(message.slice(body.length) + check)}`;
  });
  return (tagged.length > 1 ? "\n" : "") + parts.join("");
}

/** The headers that keep the signed tags of `MERGE_HEAD` in the commit of a merge. */
export function mergeTagHeaders(context: Context): [string, ByteString][] {
  const { objects } = context.repo;
  const headers: [string, ByteString][] = [];
  for (const id of (readTextIfAny(context.gitPath("MERGE_HEAD")) ?? "").split("\n")) {
    if (id === "" || objects.describe(id)?.type !== "tag") continue;
    const text = toByteString(mustRead(objects, id).data);
    if (SIGNATURE.test(text)) headers.push(["mergetag", text.replace(/\n$/, "")]);
  }
  return headers;
}
