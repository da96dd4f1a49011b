/**
 * `git fast-export`: history as a stream of commands (git-fast-import).
 *
 * @module
 */
import { type ByteString, compareByteStrings, joinLines } from "../_bytes.ts";
import { readTextIfAny, writeFile } from "../_files.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import {
  type ObjectStore,
  peelTo,
  readBlob,
  readCommit,
  readTag,
} from "../objects/object_store.ts";
import { isGitlinkMode, type Tag } from "../objects/objects.ts";
import type { Pathspec } from "../pathspec.ts";
import { quoteBody } from "../text/quote.ts";
import { walkCommits, type WalkedCommit } from "../rev_list.ts";
import { refsCalled } from "../revision.ts";
import { makePathspec, parseRevs, requireFileName, type RevArguments } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";

function quoted(path: ByteString): ByteString {
  // Spaces end a path where another follows.
  // deno-lint-ignore no-control-regex
  if (/[\x00-\x20"\\\x7f-\xff]/.test(path)) return `"${quoteBody(path)}"`;
  return path;
}

const OPTIONS: OptionSpecs = [
  { names: ["anonymize"], unread: "refused" },
  { names: ["data"] },
  { names: ["export-marks"], kind: "value" },
  { names: ["fake-missing-tagger"] },
  { names: ["full-tree"] },
  { names: ["import-marks"], kind: "value" },
  { names: ["import-marks-if-exists"], kind: "value" },
  { names: ["mark-tags"] },
  { names: ["no-data"] },
  { names: ["progress"], kind: "value" },
  { names: ["reencode"], kind: "value" },
  { names: ["reference-excluded-parents"] },
  { names: ["refspec"], kind: "list" },
  { names: ["show-original-ids"] },
  { names: ["signed-tags"], kind: "value" },
  { names: ["tag-of-filtered-object"], kind: "value" },
  { names: ["use-done-feature"] },
];

/** `git fast-export` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git fast-export [options] [REVISION...]";
  const mine: ByteString[] = [];
  const rest: ByteString[] = [];
  const diffFlags: ByteString[] = [];
  for (let i = 0; i < args.length; i++) {
    const word = args[i]!;
    if (word === "--") {
      rest.push(...args.slice(i));
      break;
    }
    const option = OPTIONS.find(({ names }) => word.split("=")[0] === `--${names[0]}`);
    if (option !== undefined) {
      mine.push(word);
      if (option.kind !== undefined && !word.includes("=") && i + 1 < args.length) {
        mine.push(args[++i]!);
      }
    } else if (/^-[MC]\d*%?$/.test(word) || word === "--find-copies-harder") diffFlags.push(word);
    else rest.push(word);
  }
  const o = parseOptions(
    cli,
    mine,
    OPTIONS,
    usage,
  );
  const { repo } = cli;
  const store = repo.objects;
  const noData = o.flag("no-data") || o.negated("data");
  const original = o.flag("show-original-ids");
  const marks = new Map<ObjectId, number>();
  let last = 0;
  const known = o.text("import-marks") ?? o.text("import-marks-if-exists");
  if (known !== undefined) {
    const text = readTextIfAny(cli.fileArgument(known));
    if (text === undefined && o.text("import-marks") !== undefined) {
      die(`Cannot read '${known}': the file is missing`);
    }
    for (const line of (text ?? "").split("\n")) {
      const match = /^:(\d+) ([0-9a-f]+)$/.exec(line);
      if (match === null) continue;
      marks.set(match[2]!, Number(match[1]));
      last = Math.max(last, Number(match[1]));
    }
  }
  const imported = new Set(marks.keys());
  const revs = parseRevs(cli, rest);
  const unknown = revs.rest.filter((word) =>
    !["--date-order", "--topo-order", "--reverse", "--first-parent"].includes(word)
  );
  if (unknown.length > 0) die(`Unknown argument ${unknown[0]}`);
  if (revs.names.length === 0 && revs.paths.length === 0) {
    cli.out(`usage: ${usage}\n`);
    return 129;
  }
  const spec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  // Which refs name which commits; a commit is written under the ref it is reached from first.
  const tips = tipsOf(cli, revs);
  const tags = tips.flatMap(({ name, tags }) => tags.map((id) => ({ name, id })));
  const commitTips = tips.filter(({ type }) => type === "commit");
  const sourceOf = new Map(commitTips.toReversed().map(({ target, name }) => [target, name]));
  const include = [...new Set(commitTips.map(({ target }) => target))];
  const exclude = revs.exclude.map((id) => peelTo(store, id, "commit")).filter((id): id is string =>
    id !== undefined
  );
  const walked = [
    ...walkCommits(store, {
      include,
      exclude: [...exclude, ...[...imported].filter((id) => store.describe(id)?.type === "commit")],
      order: "topo",
      pathspec: spec,
    }),
  ];
  if (spec !== undefined && walked.length === 0) {
    // Git wants each path in the worktree. One that only the history has will do here.
    const [touching] = walkCommits(store, { include, pathspec: spec });
    if (touching === undefined) revs.paths.forEach((path) => requireFileName(cli, path));
  }
  const everything = spec === undefined
    ? walked
    : walkCommits(store, { include, exclude, order: "topo" });
  for (const { id } of everything) {
    const from = sourceOf.get(id);
    if (from === undefined) continue;
    for (const parent of commitLinks(store, id).parents) {
      if (!sourceOf.has(parent)) sourceOf.set(parent, from);
    }
  }
  const { diff } = parseDiffOptions(cli, diffFlags);
  diff.findRenames ??= false;
  const progress = Number(o.text("progress") ?? 0);
  const mark = (id: ObjectId): ByteString => {
    const number = marks.get(id);
    return number === undefined ? id : `:${number}`;
  };
  const assign = (id: ObjectId): number => {
    marks.set(id, ++last);
    return last;
  };
  let objects = 0;
  const tick = (): void => {
    objects++;
    if (progress > 0 && objects % progress === 0) cli.out(`progress ${objects} objects\n`);
  };
  if (o.flag("use-done-feature")) cli.out("feature done\n");
  const refMap = o.list("refspec").map((text) => text.split(":"));
  const renamed = (name: ByteString): ByteString => {
    for (const [from = "", to = ""] of refMap) {
      if (from.endsWith("*") && name.startsWith(from.slice(0, -1))) {
        return to.slice(0, -1) + name.slice(from.length - 1);
      }
      if (from === name) return to;
    }
    return name;
  };
  walked.reverse();
  const stream = { cli, o, store, marks, original, assign, mark, renamed, tick };
  for (const commit of walked) {
    const ref = renamed(sourceOf.get(commit.id) ?? "HEAD");
    const changes = diff.process(cli, changesOf(stream, commit, spec));
    exportCommit(stream, commit, ref, changes, !noData);
  }
  // Tags, and refs at commits that were written under another name.
  exportTags(stream, tags, spec);
  const written = new Set(walked.map(({ id }) => id));
  const refs = commitTips.filter(({ tags, target }) => tags.length === 0 && marks.has(target));
  const isSource = ({ name, target }: Tip): boolean => sourceOf.get(target) === name;
  const aliases = refs.filter((tip) => !isSource(tip)).reverse();
  const unmoved = refs.filter((tip) => isSource(tip) && !written.has(tip.target));
  for (const { name, target } of [...aliases, ...unmoved]) {
    cli.out(`reset ${renamed(name)}\nfrom ${mark(target)}\n\n`);
  }
  const out = o.text("export-marks");
  if (out !== undefined) {
    writeFile(
      cli.fileArgument(out),
      [...marks].filter(([id]) => store.describe(id)?.type === "commit").map(([id, number]) =>
        `:${number} ${id}\n`
      ).join(""),
    );
  }
  if (o.flag("use-done-feature")) cli.out("done\n");
  return 0;
}

/** The effect of each value of `--signed-tags` but `abort`. */
const SIGNED_TAGS: Readonly<Record<string, { strips: boolean; warns: boolean }>> = {
  "verbatim": { strips: false, warns: false },
  "ignore": { strips: false, warns: false },
  "warn": { strips: false, warns: true },
  "warn-strip": { strips: true, warns: true },
  "strip": { strips: true, warns: false },
};
const FAKE_TAGGER = "Unspecified Tagger <unspecified-tagger> 0 +0000";

/** Returns the message of a tag, with or without its signature. */
function tagMessage({ cli, o }: Stream, name: ByteString, message: ByteString): ByteString {
  const signature = /^-----BEGIN (?:PGP SIGNATURE|PGP MESSAGE|SSH SIGNATURE|SIGNED MESSAGE)-----$/m
    .exec(message);
  if (signature === null) return message;

  const { strips, warns } = SIGNED_TAGS[o.text("signed-tags") ?? "abort"] ??
    die(`The tag ${name} is signed; say what to do with --signed-tags`);
  if (warns) {
    cli.warn(`The signature of ${name} is ${strips ? "left out" : "kept, but may not hold"}`);
  }
  return strips ? message.slice(0, signature.index) : message;
}

/** Returns the object that an exported tag points to, or `undefined` if the tag is left out. */
function tagTarget(
  { cli, o, store, marks }: Stream,
  name: ByteString,
  { object, type }: Tag,
  pathspec: Pathspec | undefined,
): ObjectId | undefined {
  const policy = (): string => {
    const mode = o.text("tag-of-filtered-object");
    if (mode === "drop" || mode === "rewrite") return mode;
    die(`${name} points to ${object}, which is not exported; see --tag-of-filtered-object`);
  };

  // What takes the place of an object that the stream does not have.
  const substitutes: Record<Tag["type"], () => ObjectId | undefined> = {
    blob: () => object,
    commit() {
      const [nearest] = policy() === "drop"
        ? []
        : walkCommits(store, { include: [object], pathspec });
      return nearest?.id;
    },
    tag: () =>
      o.flag("mark-tags")
        ? void policy()
        : die(`${name} is a tag of a tag, which needs --mark-tags`),
    tree: () => void cli.warn(`Leaving out ${name}, which is a tag of a tree`),
  };
  return marks.has(object) ? object : substitutes[type]();
}

/** Writes the `tag` commands. In `tags`, a tag of a tag comes before the inner one. */
function exportTags(
  stream: Stream,
  tags: { name: ByteString; id: ObjectId }[],
  pathspec: Pathspec | undefined,
): void {
  const { cli, o, store, original, assign, mark, renamed } = stream;
  for (const { name, id } of tags.toReversed()) {
    const tag = readTag(store, id);
    const message = tagMessage(stream, name, tag.message);
    const target = tagTarget(stream, name, tag, pathspec);
    if (target === undefined) continue;

    // An importer refuses a second tag under one name, unless the name is cleared in between.
    const ref = renamed(name);
    if (tag.type === "tag") cli.out(`reset ${ref}\nfrom ${store.algorithm.zero}\n\n`);
    if (tag.type === "blob" && !o.flag("no-data") && !o.negated("data")) {
      sendContentOnce(stream, target);
    }

    const tagger = tag.tagger || (o.flag("fake-missing-tagger") ? FAKE_TAGGER : "");
    cli.out(joinLines([
      `tag ${ref.replace(/^refs\/tags\//, "")}`,
      ...o.flag("mark-tags") ? [`mark :${assign(id)}`] : [],
      `from ${mark(target)}`,
      ...original ? [`original-oid ${id}`] : [],
      ...tagger === "" ? [] : [`tagger ${tagger}`],
      `data ${message.length}`,
      message,
    ]));
  }
}

/** Writes a blob, unless the stream has it. */
function sendContentOnce(
  { cli, store, marks, original, assign, tick }: Stream,
  id: ObjectId,
): void {
  if (marks.has(id)) return;
  const data = readBlob(store, id);
  cli.out(
    `blob\nmark :${assign(id)}\n${original ? `original-oid ${id}\n` : ""}data ${data.length}\n`,
  );
  cli.out(data);
  cli.out("\n");
  tick();
}

/** The state shared by the commits and tags of a stream. */
interface Stream {
  cli: Cli;
  o: Options;
  store: ObjectStore;
  marks: Map<ObjectId, number>;
  original: boolean;
  assign(id: ObjectId): number;
  mark(id: ObjectId): ByteString;
  renamed(name: ByteString): ByteString;
  tick(): void;
}

/** Whether the importer will know a commit, so that the stream may refer to it. */
function isKnown({ o, marks }: Stream, id: ObjectId): boolean {
  return marks.has(id) || o.flag("reference-excluded-parents");
}

/** Compares a commit with the tree that the importer starts it from. */
function changesOf(
  stream: Stream,
  { id, parents: [parent] }: WalkedCommit,
  pathspec: Pathspec | undefined,
): DiffPair[] {
  const { store, o } = stream;
  const startsEmpty = parent === undefined || o.flag("full-tree") || !isKnown(stream, parent);
  const start = startsEmpty ? undefined : commitLinks(store, parent).tree;
  return diffTrees(store, start, commitLinks(store, id).tree, { pathspec });
}

/** The file commands that make one change (git-fast-import, "commit"). */
function fileCommands({ status, old, new: now }: DiffPair, dataRef: ByteString): ByteString[] {
  const modify = `M ${now.mode.toString(8).padStart(6, "0")} ${dataRef} ${quoted(now.path)}`;
  if (status === "D") return [`D ${quoted(old.path)}`];
  if (status !== "R" && status !== "C") return [modify];

  const transfer = `${status} ${quoted(old.path)} ${quoted(now.path)}`;
  return old.id === now.id && old.mode === now.mode ? [transfer] : [transfer, modify];
}

/**
 * The place of a change among those of its commit. A folder must be emptied before a file takes its
 * name, so a path ends in a character above all bytes. A file must be copied before it is renamed.
 */
function rankOf({ old, status }: DiffPair): string {
  return old.path + (status === "R" ? "\u0101" : "\u0100");
}

/** Writes a commit, after the blobs that it is the first to need. */
function exportCommit(
  stream: Stream,
  { id, parents }: WalkedCommit,
  ref: ByteString,
  changes: DiffPair[],
  withBlobs: boolean,
): void {
  const { cli, o, store, mark } = stream;
  const { author, committer, message, extra } = readCommit(store, id);
  const encoding = extra.find(([key]) => key === "encoding")?.[1];
  if (encoding !== undefined && (o.text("reencode") ?? "abort") === "abort") {
    die(`Commit ${id} is encoded in ${encoding}; choose yes or no with --reencode`);
  }

  const commands = changes.map((change) => {
    const { status, old, new: { id, mode } } = change;
    const isBlob = withBlobs && mode !== 0 && !isGitlinkMode(mode);
    if (isBlob && !(status === "R" && old.id === id)) sendContentOnce(stream, id);
    return { rank: rankOf(change), lines: fileCommands(change, isBlob ? mark(id) : id) };
  }).sort((a, b) => compareByteStrings(a.rank, b.rank));

  const header = {
    "reset": parents.length === 0 ? ref : undefined,
    "commit": ref,
    "mark": `:${stream.assign(id)}`,
    "original-oid": stream.original ? id : undefined,
    author,
    committer,
    encoding,
    "data": message.length,
  };
  const fields = Object.entries(header).filter(([, value]) => value !== undefined);
  const ancestry = parents.flatMap((parent, at) =>
    isKnown(stream, parent) ? [`${at === 0 ? "from" : "merge"} ${mark(parent)}`] : []
  );
  cli.out(joinLines(fields.map((field) => field.join(" "))) + message);
  cli.out(joinLines([
    ...ancestry,
    ...o.flag("full-tree") ? ["deleteall"] : [],
    ...commands.flatMap(({ lines }) => lines),
    "",
  ]));
  stream.tick();
}

/** A revision to export, taken apart. */
interface Tip {
  /** The full name of its ref, or the revision as it was typed. */
  name: ByteString;
  /** The annotated tags that lead to the target, outermost first. */
  tags: ObjectId[];
  target: ObjectId;
  type: string | undefined;
}

/** Returns the revisions that a stream can express, each name once. */
function tipsOf(cli: Cli, revs: RevArguments): Tip[] {
  const { objects, refs } = cli.repo;
  const tips = new Map<ByteString, Tip>();
  for (const { name: typed, id } of revs.names.filter(({ negative }) => !negative)) {
    const ref = refsCalled(cli.repo, typed)[0]?.name;
    const name = ref === undefined ? typed : refs.resolve(ref)?.target ?? ref;
    const tip: Tip = { name, tags: [], target: id, type: objects.describe(id)?.type };
    while (tip.type === "tag") {
      tip.tags.push(tip.target);
      ({ object: tip.target, type: tip.type } = readTag(objects, tip.target));
    }

    if (tip.type === "commit" || tip.tags.length > 0) tips.set(name, tip);
    else cli.warn(`Leaving out ${name}, which is a ${tip.type}`);
  }
  return [...tips.values()];
}
