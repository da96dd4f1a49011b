/**
 * `git shortlog`: the history grouped by author.
 *
 * @module
 */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { type ByteString, compareByteStrings, joinLines, trimSpace } from "../_bytes.ts";
import { currentProcess } from "../_process.ts";
import { readMailmap } from "../mailmap.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import type { Commit } from "../objects/objects.ts";
import { expandFormat } from "../history/pretty.ts";
import { subjectOf } from "../history/message_parts.ts";
import { type RevListOptions, walkCommits } from "../rev_list.ts";
import { makePathspec, parseRevs, type RevArguments } from "../verbs/revisions.ts";
import { optionTable } from "./_option_table.ts";
import { excludedCommits, leftSide, startingCommits } from "./_walk.ts";
import type { Cli } from "./cli.ts";
import { usageError } from "../verbs/option_parser.ts";
import { namesNothing } from "./_revision_arguments.ts";
import { timeArgument } from "../verbs/time_arguments.ts";

const USAGE =
  "git shortlog [options] [REVISION...] [-- PATH...]\n       git shortlog [options] < LOG";
const GROUP = /^(author$|committer$|trailer:|format:)|%/i;
const PERSON = /^(?<name>.*?) <(?<email>.*?)>/;

/** The width of the lines, where 0 means any, and the indents of the first and the others. */
interface Wrapping {
  readonly width: number;
  readonly first: number;
  readonly rest: number;
}

interface Settings {
  groups: ByteString[];
  wrapping: Wrapping;
  walk: Partial<RevListOptions>;
  maxCount: number;
  format?: ByteString;
  email?: boolean;
  numbered?: boolean;
  reverse?: boolean;
  summary?: boolean;
}

/** A commit's line, and the headings under which it is listed. */
interface Entry {
  readonly headings: readonly ByteString[];
  readonly subject: ByteString;
}

/** Turns `Name <address>` into a heading. Any other text stays as it is. */
type PersonFormat = (text: ByteString) => ByteString;

const OPTIONS = optionTable<Settings>({
  "-c --committer": (settings) => settings.groups.push("committer"),
  "-e --email": (settings) => settings.email = true,
  "--first-parent": ({ walk }) => walk.firstParent = true,
  "--format --pretty": (settings, { value }) => settings.format = value(),
  "--group": ({ groups }, { value }) => groups.push(value()),
  "--max-count": (settings, { value }) => settings.maxCount = Number(value()),
  "--merges": ({ walk }) => walk.minParents = 2,
  "--no-email": (settings) => settings.email = false,
  "--no-merges": ({ walk }) => walk.maxParents = 1,
  "--no-numbered": (settings) => settings.numbered = false,
  "--no-summary": (settings) => settings.summary = false,
  "-n --numbered": (settings) => settings.numbered = true,
  "--reverse": (settings) => settings.reverse = true,
  "--since --after": ({ walk }, { cli, value }) => walk.since = timeArgument(cli, value()),
  "-s --summary": (settings) => settings.summary = true,
  "--until --before": ({ walk }, { cli, value }) => walk.until = timeArgument(cli, value()),
  "-w": (settings, { inline = "" }) => {
    const [width = 76, first = 6, rest = 9] = inline.split(",").map((part) =>
      part === "" ? undefined : Number(part)
    );
    settings.wrapping = { width, first, rest };
  },
});

function wrap(text: ByteString, { width, first, rest }: Wrapping): ByteString {
  if (width <= 0) return " ".repeat(first) + text;
  const lines: ByteString[] = [];
  let line = " ".repeat(first);
  let empty = true;
  for (const word of text.split(/\s+/)) {
    if (!empty && line.length + 1 + word.length > width) {
      lines.push(line);
      line = " ".repeat(rest) + word;
    } else line += (empty ? "" : " ") + word;
    empty = false;
  }
  lines.push(line);
  return lines.join("\n");
}

function readRequest(cli: Cli, args: ByteString[]): { settings: Settings; revs: RevArguments } {
  const settings: Settings = {
    groups: [],
    wrapping: { width: 0, first: 6, rest: 6 },
    walk: {},
    maxCount: Infinity,
  };
  const revs = parseRevs(cli, OPTIONS(cli, settings, args));
  const [unknown] = OPTIONS(
    cli,
    settings,
    revs.rest.map((word) => word.replace(/^-(?=\d+$)/, "--max-count=")),
  );
  if (unknown !== undefined) {
    throw usageError(unknown === "-h" ? "" : `error: Unknown argument ${unknown}`, USAGE);
  }

  if (settings.groups.length === 0) settings.groups.push("author");
  return { settings, revs };
}

function personFormat(cli: Cli, settings: Settings): PersonFormat {
  const mailmap = readMailmap(cli.repo);
  return (text) => {
    const person = PERSON.exec(text)?.groups;
    if (person === undefined) return text;
    const { name, email } = mailmap.lookup(person.name!, person.email!);
    return settings.email ? `${name} <${email}>` : name;
  };
}

function withoutPatchTag(subject: ByteString): ByteString {
  return trimSpace(trimSpace(subject).replace(/^\[PATCH[^\]]*\]/i, ""));
}

/** Reads the output of `git log` as paragraphs: one that names a person precedes a message. */
function entriesOfLog(log: ByteString, { groups }: Settings, person: PersonFormat): Entry[] {
  const field = groups.includes("committer")
    ? /^(?:Commit:|committer) +(.* <.*>)/m
    : /^(?:Author:|author) +(.* <.*>)/m;
  return log.split(/\n{2,}/).flatMap((paragraph, at, paragraphs) => {
    const [, who] = field.exec(paragraph) ?? [];
    const [subject = ""] = paragraphs[at + 1]?.split("\n", 1) ?? [];
    return who === undefined
      ? []
      : [{ headings: [person(who)], subject: withoutPatchTag(subject) }];
  });
}

function selectCommits(cli: Cli, revs: RevArguments, settings: Settings): ObjectId[] {
  const walk = walkCommits(cli.repo.objects, {
    ...settings.walk,
    include: namesNothing(revs) ? [cli.repo.head() ?? []].flat() : startingCommits(cli, revs),
    exclude: excludedCommits(cli, revs),
    pathspec: revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined,
  });

  const ids: ObjectId[] = [];
  for (const { id } of walk) {
    if (ids.length >= settings.maxCount) break;
    ids.push(id);
  }
  return settings.reverse ? ids.reverse() : ids;
}

function trailerValues({ message }: Commit, key: ByteString): ByteString[] {
  const start = `${key.toLowerCase()}: `;
  const lines = message.replace(/\n[ \t]+/g, " ").split("\n");
  return lines.filter((line) => line.toLowerCase().startsWith(start)).map((line) =>
    line.slice(start.length)
  );
}

function entryOfCommit(
  cli: Cli,
  id: ObjectId,
  { groups, format }: Settings,
  person: PersonFormat,
  left: ReadonlySet<ObjectId> | undefined,
): Entry {
  const commit = readCommit(cli.repo.objects, id);
  const expand = (text: ByteString) =>
    expandFormat(text.replace(/^t?format:/, ""), id, commit, {
      style: "format",
      abbrev: (id) => cli.abbrev(id),
      mark: left?.has(id) ? "<" : ">",
    });

  const headings = groups.flatMap((group) => {
    if (group === "author" || group === "committer") return person(commit[group]);
    const [, key] = /^trailer:(.*)/.exec(group) ?? [];
    return key === undefined ? expand(group) : trailerValues(commit, key).map(person);
  });
  return {
    headings,
    subject: format === undefined ? withoutPatchTag(subjectOf(commit.message)) : expand(format),
  };
}

/** Groups entries, which come newest first. */
function report(
  entries: readonly Entry[],
  { numbered, summary, wrapping }: Settings,
): ByteString[] {
  const sections = new Map<ByteString, ByteString[]>();
  for (const { headings, subject } of entries.toReversed()) {
    for (const heading of new Set(headings)) getOrInsert(sections, heading, () => []).push(subject);
  }

  const sorted = [...sections].sort(([a], [b]) => compareByteStrings(a, b));
  if (numbered) sorted.sort(([, a], [, b]) => b.length - a.length);
  return sorted.flatMap(([heading, subjects]) =>
    summary ? `${String(subjects.length).padStart(6)}\t${heading}` : [
      `${heading} (${subjects.length}):`,
      ...subjects.map((subject) => wrap(subject, wrapping)),
      "",
    ]
  );
}

/** `git shortlog` */
export function run(cli: Cli, args: ByteString[]): number {
  const { settings, revs } = readRequest(cli, args);
  const unknown = settings.groups.find((group) => !GROUP.test(group));
  if (unknown !== undefined) {
    return cli.error(
      `--group takes author, committer, trailer:KEY or format:FORMAT, not '${unknown}'`,
      129,
    );
  }

  const person = personFormat(cli, settings);
  const readsLog = namesNothing(revs) && revs.paths.length === 0 &&
    !currentProcess().isTerminal("stdin");
  const left = revs.symmetric === undefined ? undefined : leftSide(cli, revs);
  const entries = readsLog
    ? entriesOfLog(joinLines(cli.stdinLines()), settings, person)
    : selectCommits(cli, revs, settings).map((id) =>
      entryOfCommit(cli, id, settings, person, left)
    );
  cli.out(joinLines(report(entries, settings)));
  return 0;
}
