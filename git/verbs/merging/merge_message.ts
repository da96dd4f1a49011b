/**
 * The commits of a merge, and its message.
 *
 * @module
 */
import { type ByteString, joinLines, toByteString } from "../../_bytes.ts";
import { readFileIfAny, readTextIfAny, writeFile } from "../../_files.ts";
import { isPermitted } from "../../_process.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { mustRead, peelTo, readCommit, readTag } from "../../objects/object_store.ts";
import { formatMessage, subjectOf } from "../../pretty.ts";
import { walkCommits } from "../../rev_list.ts";
import { expandRef } from "../../revision.ts";
import { verifyObject } from "../signing.ts";
import type { MergeRevisionsOptions } from "../merge.ts";
import { wildmatch } from "../../wildmatch.ts";
import { type Context, die } from "../context.ts";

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

/** A commit to merge, with the words that the message has for it. */
export function describeHead(context: Context, name: ByteString, id: ObjectId): MergeHead {
  const { refs, objects } = context.repo;
  const make = (kind: MergeHead["kind"], label: ByteString, origin: ByteString): MergeHead => ({
    name,
    id,
    kind,
    label,
    source: ".",
    origin,
  });
  const [ref] = expandRef(context.repo, name);
  const full = ref === undefined ? "" : refs.resolve(ref.name)!.target;
  const object = context.tryRevision(name);
  const tag = object !== undefined && objects.describe(object)?.type === "tag"
    ? { tag: object }
    : {};
  if (full.startsWith("refs/heads/")) return make("branch", `'${name}'`, name);
  if (full.startsWith("refs/tags/")) {
    return { ...make("tag", `'${name}'`, `tag '${name}'`), ...tag };
  }
  if (full.startsWith("refs/remotes/")) return make("remote", `'${name}'`, name);
  const suffix = /^(.*?)(\^+|~(\d*))$/.exec(name);
  if (suffix !== null && refs.id(`refs/heads/${suffix[1]}`) !== undefined) {
    const early = suffix[2]!.startsWith("^") || suffix[3] === "" || /[1-9]/.test(suffix[3]!);
    const label = `'${suffix[1]}'${early ? " (early part)" : ""}`;
    return make("branch", label, label);
  }
  // What has no ref counts as a source of its own.
  const source = `${tag.tag === undefined ? "commit" : "tag"} '${name}'`;
  return { ...make("HEAD", source, source), source, ...tag };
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
        : match[3] === undefined
        ? kind === "tag" ? `tag ${label}` : match[2]!
        : `${kind === "tag" ? "tag " : ""}${label} of ${match[3]}`,
    };
    if (kind === "tag" && context.repo.objects.describe(id)?.type === "tag") made.tag = id;
    out.push(made);
  }
  return out;
}

function joined(singular: string, plural: string, list: readonly ByteString[]): ByteString {
  if (list.length === 1) return `${singular} ${list[0]}`;
  return `${plural} ${list.slice(0, -1).join(", ")} and ${list.at(-1)}`;
}

/** The first line of a merge's message, and the texts of tags. */
export function mergeTitle(
  context: Context,
  heads: readonly MergeHead[],
  into: ByteString | undefined,
): ByteString {
  const sources = [...new Set(heads.map((head) => head.source))];
  const parts = sources.map((source) => {
    const of = heads.filter((head) => head.source === source);
    const kinds: [MergeHead["kind"], string, string][] = [
      ["branch", "branch", "branches"],
      ["remote", "remote-tracking branch", "remote-tracking branches"],
      ["tag", "tag", "tags"],
      ["commit", "commit", "commits"],
    ];
    const groups = kinds.flatMap(([kind, singular, plural]) => {
      const labels = of.filter((head) => head.kind === kind).map((head) => head.label);
      return labels.length === 0 ? [] : [joined(singular, plural, labels)];
    });
    if (groups.length === 0) return source;
    if (of.some((head) => head.kind === "HEAD")) groups.unshift("HEAD");
    return `${groups.join(", ")}${source === "." ? "" : ` of ${source}`}`;
  });
  const configured = context.config.all("merge.suppressdest");
  const suppressed = configured.length === 0
    ? ["main", "master"]
    : configured.slice(configured.lastIndexOf("") + 1);
  const quiet = into !== undefined && suppressed.some((pattern) => wildmatch(pattern, into));
  return `Merge ${parts.join("; ")}${quiet ? "" : ` into ${into ?? "HEAD"}`}\n`;
}

/** The list of commits that a merge brings, for `--log`. */
export function mergeLog(context: Context, heads: readonly MergeHead[], limit: number): ByteString {
  if (limit <= 0) return "";
  const store = context.repo.objects;
  const head = context.repo.head();
  let out = "";
  for (const { id, origin, kind, source } of heads) {
    const subjects: ByteString[] = [];
    let count = 0;
    for (
      const commit of walkCommits(store, {
        include: [id],
        exclude: head === undefined ? [] : [head],
        maxParents: 1,
      })
    ) {
      count++;
      if (subjects.length < limit) {
        subjects.push(subjectOf(readCommit(store, commit.id).message) || commit.id);
      }
    }
    if (count === 0) continue;
    out += `\n* ${origin}:${count > limit ? ` (${count} commits)` : ""}\n`;
    if (kind === "branch" && source === ".") out += branchDescription(context, origin);
    out += subjects.map((subject) => `  ${subject}\n`).join("");
    if (count > limit) out += "  ...\n";
  }
  return out;
}

/** The message of a squashed merge. */
export function squashMessage(context: Context, head: ObjectId, heads: readonly ObjectId[]): void {
  const store = context.repo.objects;
  const lines: ByteString[] = [];
  for (const { id } of walkCommits(store, { include: heads, exclude: [head] })) {
    const text = formatMessage(id, readCommit(store, id), {
      style: "medium",
      abbrev: (one) => context.abbrev(one),
    });
    lines.push(`\ncommit ${id}\n${text}`);
  }
  writeFile(context.gitPath("SQUASH_MSG"), `Squashed commit of the following:\n${lines.join("")}`);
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
    joinLines(text.replace(/\n$/, "").split("\n").map((line) => line === "" ? "#" : `# ${line}`));
  const parts = tagged.map(({ tag, origin }) => {
    const { message } = readTag(context.repo.objects, tag!);
    const body = message.replace(SIGNATURE, "");
    const title = tagged.length > 1 ? commented(origin) : "";
    const text = `\n${title}${body}${/[^\n]$/.test(body) ? "\n" : ""}`;
    if (body === message) return text;
    const check = isPermitted({ name: "run" }) ? verifyObject(context, tag!).output : "";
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
