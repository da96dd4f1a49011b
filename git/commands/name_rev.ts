/**
 * `git name-rev`: names commits after the refs that reach them.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { commitLinks } from "../merge_base.ts";
import type { FileObjectStore } from "../objects/file_object_store.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readTag } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { shortenRef } from "../ref_filter.ts";
import { die } from "../verbs/context.ts";
import { wildmatch } from "../wildmatch.ts";
import type { Cli } from "./_cli.ts";
import { parseOptions, usageError } from "./_options.ts";

interface RevName {
  tip: ByteString;
  date: number;
  generation: number;
  distance: number;
  fromTag: boolean;
}

const MERGE_WEIGHT = 65535;

function effective(distance: number, generation: number): number {
  return distance + (generation > 0 ? MERGE_WEIGHT : 0);
}

function betterName(old: RevName, next: RevName): boolean {
  const a = effective(old.distance, old.generation), b = effective(next.distance, next.generation);
  if (next.fromTag && old.fromTag) return old.date > next.date || (old.date === next.date && a > b);
  if (old.fromTag !== next.fromTag) return next.fromTag;
  if (a !== b) return a > b;
  return old.date > next.date;
}

/** `git name-rev` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git name-rev [options] (COMMIT... | --all | --annotate-stdin)";
  const o = parseOptions(
    cli,
    args,
    "name-only tags refs* exclude* all stdin annotate-stdin undefined always peel-tag",
    usage,
  );
  const { repo } = cli;
  const store = repo.objects;
  const onlyTags = o.flag("tags"), nameOnly = o.flag("name-only");
  const stdin = o.flag("annotate-stdin") || o.flag("stdin");
  if (Number(o.flag("all")) + Number(stdin) + Number(o.rest.length > 0) > 1) {
    throw usageError("error: Choose only one of commits, --all and --annotate-stdin", usage);
  }
  const wanted: { id: ObjectId; name: ByteString }[] = [];
  let cutoff = o.flag("all") || stdin ? -Infinity : Infinity;
  for (const name of o.rest) {
    const id = cli.tryRevision(name);
    if (id === undefined) {
      cli.err(`Skipping '${name}', which names no object\n`);
      continue;
    }
    const commit = peelTo(store, id, "commit");
    if (commit !== undefined) cutoff = Math.min(cutoff, commitLinks(store, commit).time);
    wanted.push({ id: o.flag("peel-tag") && commit !== undefined ? commit : id, name });
  }
  if (cutoff !== Infinity && cutoff !== -Infinity) cutoff -= 86400;
  const patterns = o.list("refs"), excludes = o.list("exclude");
  const subpath = (pattern: ByteString, path: ByteString): number => {
    for (let at = 0; at >= 0; at = path.indexOf("/", at) + 1 || -1) {
      if (wildmatch(pattern, path.slice(at), { pathname: false })) return at === 0 ? 0 : 1;
    }
    return -1;
  };

  const tips: Tip[] = [];
  for (const ref of repo.refs.list()) {
    if (ref.broken) continue;
    const fromTag = ref.name.startsWith("refs/tags/");
    if (onlyTags && !fromTag) continue;
    if (excludes.some((pattern) => subpath(pattern, ref.name) >= 0)) continue;
    let abbreviate = onlyTags && nameOnly;
    if (patterns.length > 0) {
      let matched = false;
      for (const pattern of patterns) {
        const how = subpath(pattern, ref.name);
        if (how < 0) continue;
        matched = true;
        if (how > 0) abbreviate = true;
        if (how === 0 && !abbreviate) abbreviate = false;
      }
      if (!matched) continue;
    }
    let deref = false;
    let date = Infinity;
    let id = ref.id;
    for (let depth = 0; depth < 100 && store.describe(id)?.type === "tag"; depth++) {
      deref = true;
      date = tagDate(cli, id);
      id = readTag(store, id).object;
    }
    const commit = store.describe(id)?.type === "commit" ? id : undefined;
    if (commit !== undefined && date === Infinity) date = commitLinks(store, commit).time;
    const name = abbreviate
      ? shortenRef(repo, ref.name, false)
      : ref.name.startsWith("refs/heads/")
      ? ref.name.slice(11)
      : ref.name.slice(5);
    tips.push({ id: ref.id, name, commit, date, fromTag, deref });
  }
  const sorted = [...tips].sort((a, b) => Number(b.fromTag) - Number(a.fromTag) || a.date - b.date);
  const names = new Map<ObjectId, RevName>();
  const offer = (id: ObjectId, next: RevName): boolean => {
    const old = names.get(id);
    if (old !== undefined && !betterName(old, next)) return false;
    names.set(id, next);
    return true;
  };
  spreadNames(sorted, store, cutoff, offer, names);
  const nameOf = (id: ObjectId): ByteString | undefined => {
    const name = names.get(id);
    if (name === undefined) return tips.find((tip) => tip.id === id && tip.commit !== id)?.name;
    if (name.generation === 0) return name.tip;
    return `${name.tip.endsWith("^0") ? name.tip.slice(0, -2) : name.tip}~${name.generation}`;
  };
  if (stdin) {
    const hex = repo.algorithm.hexSize;
    const pattern = new RegExp(`(?<![0-9a-f])[0-9a-f]{${hex}}(?![0-9a-f])`, "g");
    for (const line of toByteString(cli.readStdin()).split(/(?<=\n)/)) {
      cli.out(line.replace(pattern, (id) => {
        const name = store.has(id) ? nameOf(id) : undefined;
        return name === undefined ? id : nameOnly ? name : `${id} (${name})`;
      }));
    }
    return 0;
  }
  if (o.flag("all")) {
    for (const id of [...names.keys()].sort()) {
      cli.out(nameOnly ? `${nameOf(id)}\n` : `${id} ${nameOf(id)}\n`);
    }
    return 0;
  }
  for (const { id, name } of wanted) {
    if (!nameOnly) cli.out(`${name} `);
    const found = nameOf(id);
    if (found !== undefined) cli.out(`${found}\n`);
    else if (!o.given("undefined") || o.flag("undefined")) cli.out("undefined\n");
    else if (o.flag("always")) cli.out(`${cli.abbrev(id)}\n`);
    else die(`No ref leads to ${id}`);
  }
  return 0;
}

interface Tip {
  id: ObjectId;
  name: ByteString;
  commit: ObjectId | undefined;
  date: number;
  fromTag: boolean;
  deref: boolean;
}

function spreadNames(
  sorted: Tip[],
  store: FileObjectStore,
  cutoff: number,
  offer: (id: ObjectId, next: RevName) => boolean,
  names: Map<string, RevName>,
) {
  for (const tip of sorted) {
    if (tip.commit === undefined || commitLinks(store, tip.commit).time < cutoff) continue;
    const first = {
      tip: tip.deref ? `${tip.name}^0` : tip.name,
      date: tip.date,
      generation: 0,
      distance: 0,
      fromTag: tip.fromTag,
    };
    if (!offer(tip.commit, first)) continue;
    const stack = [tip.commit];
    while (stack.length > 0) {
      const id = stack.pop()!;
      const own = names.get(id)!;
      const push: ObjectId[] = [];
      commitLinks(store, id).parents.forEach((parent, i) => {
        if (commitLinks(store, parent).time < cutoff) return;
        const base = own.tip.endsWith("^0") ? own.tip.slice(0, -2) : own.tip;
        const next: RevName = i > 0
          ? {
            tip: `${base}${own.generation > 0 ? `~${own.generation}` : ""}^${i + 1}`,
            date: tip.date,
            generation: 0,
            distance: own.distance + MERGE_WEIGHT,
            fromTag: tip.fromTag,
          }
          : {
            tip: own.tip,
            date: tip.date,
            generation: own.generation + 1,
            distance: own.distance + 1,
            fromTag: tip.fromTag,
          };
        if (offer(parent, next)) push.push(parent);
      });
      while (push.length > 0) stack.push(push.pop()!);
    }
  }
}

export function tagDate(cli: Cli, id: ObjectId): number {
  const { tagger } = readTag(cli.repo.objects, id);
  return tagger === undefined ? 0 : parseSignature(tagger).time;
}
