/**
 * `git describe`: names a commit after the nearest tag.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { commitLinks, TimeQueue } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readTag } from "../objects/object_store.ts";
import { walkCommits } from "../rev_list.ts";
import { diffTreeIndex } from "../status.ts";
import { die } from "../verbs/context.ts";
import { wildmatch } from "../wildmatch.ts";
import type { Cli } from "./_cli.ts";
import { parseOptions } from "./_options.ts";
import { run as nameRev, tagDate } from "./name_rev.ts";

interface Name {
  path: ByteString;
  /** 2 for annotated tags, 1 for other tags, 0 for other refs. */
  rank: number;
  tag: ObjectId | undefined;
  date: number;
}

interface Candidate {
  name: Name;
  depth: number;
  flag: number;
  order: number;
}

/** Returns the output of `git describe` for a commit, or "" when it fails. */
export function describeText(cli: Cli, args: ByteString[]): ByteString {
  const out: ByteString[] = [];
  const previous = cli.capture;
  cli.capture = (data) => void out.push(toByteString(data));
  try {
    // All that is asked for here is said before it first waits for something.
    run(cli, args).catch(() => {});
  } finally {
    cli.capture = previous;
  }
  return out.join("").replace(/\n$/, "");
}

/** `git describe` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git describe [options] [COMMIT... | BLOB]";
  const o = parseOptions(
    cli,
    args,
    "contains .debug all tags long first-parent abbrev# exact-match candidates# match* exclude* always dirty? broken?",
    usage,
  );
  const { repo } = cli;
  const store = repo.objects;
  const all = o.flag("all"), tags = o.flag("tags"), long = o.flag("long");
  const abbrev = o.negated("abbrev")
    ? 0
    : o.text("abbrev") === undefined
    ? undefined
    : Number(o.text("abbrev"));
  const dirtyMark = o.given("dirty") && !o.negated("dirty")
    ? o.text("dirty") ?? "-dirty"
    : undefined;
  if (long && abbrev === 0) die("Cannot combine --long with --abbrev=0");
  if (o.flag("contains")) {
    const out = ["--peel-tag", "--name-only", "--no-undefined"];
    if (o.flag("always")) out.push("--always");
    if (!all) {
      out.push("--tags");
      for (const pattern of o.list("match")) out.push(`--refs=refs/tags/${pattern}`);
      for (const pattern of o.list("exclude")) out.push(`--exclude=refs/tags/${pattern}`);
    }
    return await nameRev(cli, [...out, ...(o.rest.length > 0 ? o.rest : ["HEAD"])]);
  }
  const most = o.flag("exact-match") ? 0 : Math.min(Number(o.text("candidates") ?? 10), 26);
  const names = new Map<ObjectId, Name>();
  const patterns = o.list("match"), excludes = o.list("exclude");
  for (const ref of repo.refs.list()) {
    if (ref.broken) continue;
    const isTag = ref.name.startsWith("refs/tags/");
    if (!isTag && !all) continue;
    if (patterns.length > 0 || excludes.length > 0) {
      const short = isTag
        ? ref.name.slice(10)
        : all && ref.name.startsWith("refs/heads/")
        ? ref.name.slice(11)
        : all && ref.name.startsWith("refs/remotes/")
        ? ref.name.slice(13)
        : undefined;
      if (short === undefined) continue;
      if (excludes.some((pattern) => wildmatch(pattern, short, { pathname: false }))) continue;
      if (
        patterns.length > 0 &&
        !patterns.some((pattern) => wildmatch(pattern, short, { pathname: false }))
      ) continue;
    }
    const annotated = store.describe(ref.id)?.type === "tag";
    const commit = peelTo(store, ref.id, "commit");
    if (commit === undefined) continue;
    const rank = annotated ? 2 : isTag ? 1 : 0;
    const known = names.get(commit);
    const date = annotated ? tagDate(cli, ref.id) : 0;
    const better = known === undefined || known.rank < rank ||
      (known.rank === 2 && rank === 2 && known.date < date);
    if (better) {
      names.set(commit, {
        path: ref.name.slice(all ? 5 : 10),
        rank,
        tag: annotated ? ref.id : undefined,
        date,
      });
    }
  }
  if (o.rest.length > 0 && dirtyMark !== undefined) {
    die("Cannot combine --dirty with a commit: it describes the working tree");
  }
  if (names.size === 0 && !o.flag("always")) {
    die("Cannot describe a commit: there are no tags to name it after");
  }
  let dirty = "";
  if (dirtyMark !== undefined || o.given("broken")) {
    const head = repo.head();
    const changed = diffTreeIndex(
      repo,
      head === undefined ? undefined : commitLinks(store, head).tree,
      repo.readIndex(),
      { cached: false },
    );
    if (changed.length > 0) dirty = dirtyMark ?? "-dirty";
  }
  const wanted = all ? 0 : tags ? 1 : 2;
  const shortId = (id: ObjectId): ByteString =>
    abbrev === undefined ? cli.abbrev(id) : cli.abbrev(id, Math.max(abbrev, 4));
  const shown = (name: Name): ByteString => {
    if (name.tag === undefined) return name.path;
    const own = readTag(store, name.tag).tag;
    const inner = all ? `tags/${own}` : own;
    if (inner !== name.path) {
      cli.warn(`The ref '${name.path}' holds a tag that calls itself '${own}'`);
      return name.path;
    }
    return inner;
  };
  for (const argument of o.rest.length > 0 ? o.rest : ["HEAD"]) {
    const id = cli.tryRevision(argument);
    if (id === undefined) die(`Cannot find an object named '${argument}'`);
    const blob = store.describe(id)?.type === "blob" ? firstPlaceOf(cli, id) : undefined;
    const start = blob?.commit ?? peelTo(store, id, "commit") ??
      die(`Cannot describe ${argument}: only commits and blobs have descriptions`);
    const suffix = blob === undefined ? dirty : `:${blob.path}`;
    const exact = names.get(start);
    if (exact !== undefined && (exact.rank >= wanted)) {
      let text = shown(exact);
      if (long) text += `-0-g${shortId(start)}`;
      cli.out(`${text}${suffix}\n`);
      continue;
    }
    if (most === 0) die(`Commit ${start} has no tag of its own`);
    const found = search(cli, start, names, wanted, most, o.flag("first-parent"));
    if (found.best === undefined) {
      if (o.flag("always")) {
        cli.out(
          `${
            abbrev === undefined ? cli.abbrev(start) : abbrev === 0 ? start : shortId(start)
          }${suffix}\n`,
        );
        continue;
      }
      die(
        found.unannotated
          ? `Only lightweight tags lead to ${start}; pass --tags to use them`
          : `Commit ${start} has no tag among its ancestors; pass --always to print its ID ` +
            "instead",
      );
    }
    const tail = abbrev === 0 ? "" : `-${found.best.depth}-g${shortId(start)}`;
    cli.out(`${shown(found.best.name)}${tail}${suffix}\n`);
  }
  return 0;
}

/** The oldest commit of the history of `HEAD` that has a blob, and the blob's path there. */
function firstPlaceOf(cli: Cli, blob: ObjectId): { commit: ObjectId; path: ByteString } {
  const store = cli.repo.objects;
  for (const { id } of walkCommits(store, { include: [cli.revision("HEAD")], reverse: true })) {
    const { tree, parents: [parent] } = commitLinks(store, id);
    const before = parent === undefined ? undefined : commitLinks(store, parent).tree;
    const pair = diffTrees(store, before, tree).find((pair) => pair.new.id === blob);
    if (pair !== undefined) return { commit: id, path: pair.new.path };
  }
  return die(`No commit in the history of HEAD contains the blob '${blob}'`);
}

function search(
  cli: Cli,
  start: ObjectId,
  names: ReadonlyMap<ObjectId, Name>,
  wanted: number,
  most: number,
  firstParent: boolean,
): { best: Candidate | undefined; unannotated: boolean } {
  const store = cli.repo.objects;
  const flags = new Map<ObjectId, number>([[start, 0]]);
  const queue = new TimeQueue();
  queue.push(start, commitLinks(store, start).time);
  const matches: Candidate[] = [];
  let seen = 0, annotated = 0, unannotated = false;
  let gaveUp: ObjectId | undefined;
  const parentsOf = (id: ObjectId): readonly ObjectId[] => {
    const { parents } = commitLinks(store, id);
    return firstParent ? parents.slice(0, 1) : parents;
  };
  const pass = (id: ObjectId): void => {
    const own = flags.get(id)!;
    for (const parent of parentsOf(id)) {
      const before = flags.get(parent);
      if (before === undefined) queue.push(parent, commitLinks(store, parent).time);
      flags.set(parent, (before ?? 0) | own);
    }
  };
  for (let id = queue.pop(); id !== undefined; id = queue.pop()) {
    seen++;
    const name = names.get(id);
    if (name !== undefined) {
      if (name.rank < wanted) unannotated = true;
      else if (matches.length < most) {
        const flag = 1 << matches.length;
        matches.push({ name, depth: seen - 1, flag, order: matches.length });
        flags.set(id, flags.get(id)! | flag);
        if (name.rank === 2) annotated++;
      } else {
        gaveUp = id;
        break;
      }
    }
    const own = flags.get(id)!;
    for (const match of matches) if ((own & match.flag) === 0) match.depth++;
    if (annotated > 0 && queue.size === 0) break;
    pass(id);
  }
  if (matches.length === 0) return { best: undefined, unannotated };
  matches.sort((a, b) => a.depth - b.depth || a.order - b.order);
  const best = matches[0]!;
  if (gaveUp !== undefined) queue.push(gaveUp, commitLinks(store, gaveUp).time);
  for (let id = queue.pop(); id !== undefined; id = queue.pop()) {
    if ((flags.get(id)! & best.flag) !== 0) {
      if (queue.ids().every((other) => (flags.get(other)! & best.flag) !== 0)) break;
    } else best.depth++;
    pass(id);
  }
  return { best, unannotated };
}
