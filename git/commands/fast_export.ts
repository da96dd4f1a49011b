/**
 * `git fast-export`: history as a stream of commands (git-fast-import).
 *
 * @module
 */
import { type ByteString, fromByteString, joinLines } from "../_bytes.ts";
import { readTextIfAny, writeFile } from "../_files.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks } from "../merge_base.ts";
import type { FileObjectStore } from "../objects/file_object_store.ts";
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
import { quoteBody } from "../quote.ts";
import type { Repository } from "../repository.ts";
import { walkCommits, type WalkedCommit } from "../rev_list.ts";
import type { DiffOutput } from "../verbs/_diff_output.ts";
import {
  makePathspec,
  parseRevs,
  requireFileName,
  type RevArguments,
} from "../verbs/_revisions.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./_cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { type Options, parseOptions } from "./_options.ts";

function quoted(path: ByteString): ByteString {
  // Spaces end a path where another follows.
  // deno-lint-ignore no-control-regex
  if (/[\x00-\x20"\\\x7f-\xff]/.test(path)) return `"${quoteBody(path)}"`;
  return path;
}

/** `git fast-export` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git fast-export [options] [REVISION...]";
  const mine: ByteString[] = [];
  const rest: ByteString[] = [];
  const own =
    /^--(?:progress|signed-tags|tag-of-filtered-object|reencode|export-marks|import-marks|import-marks-if-exists|fake-missing-tagger|full-tree|use-done-feature|no-data|data|refspec|anonymize|reference-excluded-parents|show-original-ids|mark-tags)(?:=|$)/;
  const withValue =
    /^--(?:progress|signed-tags|tag-of-filtered-object|reencode|export-marks|import-marks|import-marks-if-exists|refspec)$/;
  const diffFlags: ByteString[] = [];
  for (let i = 0; i < args.length; i++) {
    const word = args[i]!;
    if (word === "--") {
      rest.push(...args.slice(i));
      break;
    }
    if (own.test(word)) {
      mine.push(word);
      if (withValue.test(word) && i + 1 < args.length) mine.push(args[++i]!);
    } else if (/^-[MC]\d*%?$/.test(word) || word === "--find-copies-harder") diffFlags.push(word);
    else rest.push(word);
  }
  const o = parseOptions(
    cli,
    mine,
    "progress= signed-tags= tag-of-filtered-object= reencode= export-marks= import-marks= import-marks-if-exists= fake-missing-tagger full-tree use-done-feature no-data data refspec* ^anonymize reference-excluded-parents show-original-ids mark-tags",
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
  const refsOf: { name: ByteString; id: ObjectId; commit: ObjectId }[] = [];
  const tags: { name: ByteString; id: ObjectId }[] = [];
  const extraRefs: { name: ByteString; commit: ObjectId }[] = [];
  const sourceOf = new Map<ObjectId, ByteString>();
  const queue: ObjectId[] = [];
  collectRefs(revs, store, repo, tags, sourceOf, queue, cli, refsOf, extraRefs);
  const include = [...new Set(queue)];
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
  const shown = new Set<ObjectId>();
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
  exportCommits(stream, walked, shown, sourceOf, { diff, spec, noData });
  // Tags, and refs at commits that were written under another name.
  exportTags(stream, tags, spec);
  const written = new Set(walked.map(({ id }) => id));
  for (const { name, commit } of [...extraRefs].reverse()) {
    if (!written.has(commit) && !marks.has(commit)) continue;
    cli.out(`reset ${renamed(name)}\nfrom ${mark(commit)}\n\n`);
  }
  for (const { name, commit } of refsOf) {
    if (written.has(commit) || sourceOf.get(commit) !== name) continue;
    if (marks.has(commit)) cli.out(`reset ${renamed(name)}\nfrom ${mark(commit)}\n\n`);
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
  if (marks.has(object) || type === "blob") return object;
  if (type === "tree") return void cli.warn(`Leaving out ${name}, which is a tag of a tree`);
  if (type === "tag" && !o.flag("mark-tags")) {
    die(`${name} is a tag of a tag, which needs --mark-tags`);
  }

  const mode = o.text("tag-of-filtered-object");
  if (mode !== "drop" && mode !== "rewrite") {
    die(`${name} points to ${object}, which is not exported; see --tag-of-filtered-object`);
  }
  if (mode === "drop" || type === "tag") return undefined;
  const [nearest] = walkCommits(store, { include: [object], pathspec });
  return nearest?.id;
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
    if (tag.type === "blob" && !o.flag("no-data") && !o.negated("data")) exportBlob(stream, target);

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
function exportBlob({ cli, store, marks, original, assign, tick }: Stream, id: ObjectId): void {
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

function exportCommits(
  stream: Stream,
  walked: WalkedCommit[],
  shown: Set<ObjectId>,
  sourceOf: Map<ObjectId, ByteString>,
  { diff, spec, noData }: { diff: DiffOutput; spec: Pathspec | undefined; noData: boolean },
): void {
  const { cli, o, store, marks, original, assign, mark, renamed, tick } = stream;
  for (const { id, parents } of walked) {
    const commit = readCommit(store, id);
    const base = parents.length === 0 ||
        (!marks.has(parents[0]!) && !shown.has(parents[0]!) &&
          !o.flag("reference-excluded-parents"))
      ? undefined
      : commitLinks(store, parents[0]!).tree;
    const pairs = diff.process(
      cli,
      diffTrees(store, o.flag("full-tree") ? undefined : base, commit.tree, { pathspec: spec }),
    );
    if (!noData) {
      for (const pair of pairs) {
        const { mode, id: blob } = pair.new;
        if (mode === 0 || isGitlinkMode(mode)) continue;
        if (pair.status === "R" && pair.old.id === blob) continue;
        exportBlob(stream, blob);
      }
    }
    const ref = renamed(sourceOf.get(id) ?? "HEAD");
    if (parents.length === 0) cli.out(`reset ${ref}\n`);
    cli.out(`commit ${ref}\nmark :${assign(id)}\n`);
    if (original) cli.out(`original-oid ${id}\n`);
    cli.out(`author ${commit.author}\ncommitter ${commit.committer}\n`);
    const encoding = commit.extra.find(([key]) => key === "encoding")?.[1];
    if (encoding !== undefined && (o.text("reencode") ?? "abort") === "abort") {
      die(
        `Commit ${id} is encoded in ${encoding}; choose yes or no with --reencode`,
      );
    }
    if (encoding !== undefined) cli.out(`encoding ${encoding}\n`);
    const message = fromByteString(commit.message);
    cli.out(`data ${message.length}\n`);
    cli.out(message);
    parents.forEach((parent, i) => {
      if (!marks.has(parent) && !o.flag("reference-excluded-parents")) return;
      cli.out(`${i === 0 ? "from" : "merge"} ${mark(parent)}\n`);
    });
    if (o.flag("full-tree")) cli.out("deleteall\n");
    // Deletions and renames come before what may take their names.
    const sorted = [...pairs].sort((a, b) => {
      const x = a.old.path, y = b.old.path;
      const n = Math.min(x.length, y.length);
      const p = x.slice(0, n), q = y.slice(0, n);
      if (p !== q) return p < q ? -1 : 1;
      if (x.length !== y.length) return y.length - x.length;
      return Number(a.status === "R") - Number(b.status === "R");
    });
    for (const pair of sorted) {
      if (pair.status === "D") {
        cli.out(`D ${quoted(pair.old.path)}\n`);
        continue;
      }
      if (pair.status === "R" || pair.status === "C") {
        cli.out(`${pair.status} ${quoted(pair.old.path)} ${quoted(pair.new.path)}\n`);
        if (pair.old.id === pair.new.id && pair.old.mode === pair.new.mode) continue;
      }
      const { mode, id: blob, path } = pair.new;
      const name = noData || isGitlinkMode(mode) ? blob : mark(blob);
      cli.out(`M ${mode.toString(8).padStart(6, "0")} ${name} ${quoted(path)}\n`);
    }
    cli.out("\n");
    shown.add(id);
    tick();
  }
}

function collectRefs(
  revs: RevArguments,
  store: FileObjectStore,
  repo: Repository,
  tags: { name: ByteString; id: ObjectId }[],
  sourceOf: Map<string, string>,
  queue: string[],
  cli: Cli,
  refsOf: { name: ByteString; id: ObjectId; commit: ObjectId }[],
  extraRefs: { name: ByteString; commit: ObjectId }[],
) {
  for (const { name, id, negative } of revs.names) {
    const commit = peelTo(store, id, "commit");
    if (negative) continue;
    let full = name;
    for (
      const rule of [
        name,
        `refs/${name}`,
        `refs/tags/${name}`,
        `refs/heads/${name}`,
        `refs/remotes/${name}`,
      ]
    ) {
      const resolved = repo.refs.resolve(rule);
      if (resolved?.id !== undefined) {
        full = resolved.target;
        break;
      }
    }
    if (!full.startsWith("refs/") && commit !== undefined) full = name;
    if (store.describe(id)?.type === "tag") {
      // A tag of a tag is written after the inner one, under the same name.
      if (!tags.some((tag) => tag.name === full)) {
        for (let at = id; store.describe(at)?.type === "tag"; at = readTag(store, at).object) {
          tags.push({ name: full, id: at });
        }
      }
      if (commit !== undefined && !sourceOf.has(commit)) {
        sourceOf.set(commit, full);
        queue.push(commit);
      }
      continue;
    }
    if (commit === undefined) {
      cli.warn(`Leaving out ${name}, which is a ${store.describe(id)?.type}`);
      continue;
    }
    refsOf.push({ name: full, id, commit });
    if (!sourceOf.has(commit)) {
      sourceOf.set(commit, full);
      queue.push(commit);
    } else if (sourceOf.get(commit) !== full) extraRefs.push({ name: full, commit });
  }
}
