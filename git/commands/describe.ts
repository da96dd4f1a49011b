/**
 * `git describe`: names a commit after the nearest tag.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import { unlessFailing } from "../errors.ts";
import { AncestryWalk, commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type ObjectStore, peelTo, readTag } from "../objects/object_store.ts";
import { walkCommits } from "../rev_list.ts";
import { diffTreeIndex } from "../worktree/status.ts";
import { die, Exit } from "../verbs/context.ts";
import { matchesGlob } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import { type Landmark, landmarksOf } from "./_commit_names.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import { identify, namesFor, selectRefs } from "./name_rev.ts";

const OPTIONS: OptionSpecs = [
  { names: ["abbrev"], kind: "optional" },
  { names: ["all"] },
  { names: ["always"] },
  { names: ["broken"], kind: "optional" },
  { names: ["candidates"], kind: "number" },
  { names: ["contains"] },
  { names: ["debug"], unread: "harmless" },
  { names: ["dirty"], kind: "optional" },
  { names: ["exact-match"] },
  { names: ["exclude"], kind: "list" },
  { names: ["first-parent"] },
  { names: ["long"] },
  { names: ["match"], kind: "list" },
  { names: ["tags"] },
];
const USAGE = "git describe [<options>] [--dirty[=<mark>] | <commit>... | <blob>]";
const NEAREST_TAGS_COMPARED = 10;
const SHORTEST_ID = 4;

const REACHED = 1n;
const BELOW_CANDIDATE = 2n;

/** Returns the refs that the options allow, by commit: annotated tags before others, new before old. */
function landmarksByCommit(cli: Cli, o: Options): Map<ObjectId, Landmark> {
  const [wanted, unwanted] = [o.list("match"), o.list("exclude")];
  const isAllowed = (name: ByteString): boolean => {
    if (wanted.length + unwanted.length === 0) return true;
    const short = /^refs\/(?:tags|heads|remotes)\/(.*)/s.exec(name)?.[1];
    if (short === undefined) return false;
    const fits = (pattern: ByteString) => matchesGlob(pattern, short);
    return (wanted.length === 0 || wanted.some(fits)) && !unwanted.some(fits);
  };

  const root = o.flag("all") ? "refs/" : "refs/tags/";
  const refs = cli.repo.refs.list(root)
    .filter(({ name, broken }) => !broken && isAllowed(name))
    .map(({ name, id }) => ({ name, id, label: name.slice(root.length) }));
  const ranked = landmarksOf(cli.repo.objects, refs)
    .filter(({ isAnnotated }) => isAnnotated || o.flag("tags") || o.flag("all"))
    .sort((a, b) => +b.isTag - +a.isTag || +b.isAnnotated - +a.isAnnotated || b.time - a.time);
  return new Map(ranked.reverse().map((landmark) => [landmark.commit, landmark]));
}

/** Returns up to `most` named ancestors, newest first. One below another could never be nearer. */
function candidatesBelow(
  store: ObjectStore,
  commit: ObjectId,
  landmarks: ReadonlyMap<ObjectId, Landmark>,
  most: number,
): Landmark[] {
  const walk = new AncestryWalk(store, BELOW_CANDIDATE);
  walk.mark(commit, REACHED);

  const candidates: Landmark[] = [];
  while (!walk.isSettled && candidates.length < most) {
    const id = walk.step()!;
    if (!landmarks.has(id) || walk.marksOf(id) !== REACHED) continue;
    candidates.push(landmarks.get(id)!);
    for (const parent of commitLinks(store, id).parents) walk.mark(parent, BELOW_CANDIDATE);
  }
  return candidates;
}

/** Finds the landmark with the fewest commits in `landmark..commit` (git-describe, "Search strategy"). */
function nearest(
  store: ObjectStore,
  commit: ObjectId,
  landmarks: ReadonlyMap<ObjectId, Landmark>,
  o: Options,
): { landmark: Landmark; distance: number } | undefined {
  if (landmarks.has(commit)) return { landmark: landmarks.get(commit)!, distance: 0 };
  const most = o.flag("exact-match") ? 0 : Number(o.text("candidates") ?? NEAREST_TAGS_COMPARED);
  if (most <= 0) die(`no tag points to ${commit} itself`);

  if (o.flag("first-parent")) {
    let distance = 0;
    for (const { id } of walkCommits(store, { include: [commit], firstParent: true })) {
      if (landmarks.has(id)) return { landmark: landmarks.get(id)!, distance };
      distance++;
    }
    return undefined;
  }

  return candidatesBelow(store, commit, landmarks, most).map((landmark) => ({
    landmark,
    distance: [...walkCommits(store, { include: [commit], exclude: [landmark.commit] })].length,
  })).sort((a, b) => a.distance - b.distance)[0];
}

/** Returns the least number of digits of an id; 0 leaves the id out. */
function digitsOf(cli: Cli, o: Options): number {
  if (o.negated("abbrev")) return 0;
  const text = o.text("abbrev");
  if (text === undefined) return cli.abbrevLength;
  if (!/^\d+$/.test(text)) throw usageError(`error: --abbrev takes a number, not '${text}'`, USAGE);
  return Number(text) === 0 ? 0 : Math.max(SHORTEST_ID, Number(text));
}

/** Returns a function that describes commits as the options say. */
function describer(cli: Cli, o: Options): (commit: ObjectId) => ByteString {
  const store = cli.repo.objects;
  const landmarks = landmarksByCommit(cli, o);
  const digits = digitsOf(cli, o);
  if (digits === 0 && o.flag("long")) die("--long needs an id, which --abbrev=0 leaves out");

  return (commit) => {
    const found = nearest(store, commit, landmarks, o);
    if (found === undefined) {
      if (o.flag("always")) return digits === 0 ? commit : cli.abbrev(commit, digits);
      const advice = o.flag("tags") || o.flag("all")
        ? "--always prints its id instead"
        : "--tags also uses lightweight tags, and --always prints the id instead";
      // Tools that derive a version from tags look for these two phrases.
      const problem = landmarks.size === 0 ? "No names found for" : "No tags can describe";
      die(`${problem} ${commit}; ${advice}`);
    }

    // A renamed tag goes by the name inside it. No ref has that, so only the id makes it a revision.
    const { landmark: { label, id, isAnnotated }, distance } = found;
    const inner = isAnnotated && !o.flag("all") ? readTag(store, id).tag : label;
    if (inner !== label) cli.warn(`the tag '${label}' calls itself '${inner}'`);
    const needsId = inner !== label || (digits > 0 && (distance > 0 || o.flag("long")));
    return needsId ? `${inner}-${distance}-g${cli.abbrev(commit, digits || undefined)}` : inner;
  };
}

/** Returns what `--dirty` and `--broken` append. */
function worktreeMark(cli: Cli, o: Options): ByteString {
  cli.demandWorkTree();
  const { repo } = cli;
  const isDirty = (): boolean =>
    diffTreeIndex(repo, cli.treeOf(repo.head()), repo.readIndex(), { cached: false }).length > 0;

  const dirty = o.given("broken") ? unlessFailing(isDirty) : isDirty();
  if (dirty === undefined) return o.text("broken") ?? "-broken";
  return dirty ? o.text("dirty") ?? "-dirty" : "";
}

/** `--contains` asks for a name of the kind that `name-rev` makes. */
function describeByDescendant(cli: Cli, o: Options, words: ByteString[]): number {
  const patterns = (option: string) => o.list(option).map((pattern) => `refs/tags/${pattern}`);
  const tags = {
    below: "refs/tags/",
    only: patterns("match"),
    except: patterns("exclude"),
    shortens: true,
  };
  const commits = identify(cli, words, "commit").map(({ id }) => id);
  const names = namesFor(cli, selectRefs(cli, o.flag("all") ? {} : tags), commits);

  for (const id of commits) {
    if (!names.has(id) && !o.flag("always")) die(`no ref leads to ${id}`);
    cli.out(`${names.get(id) ?? cli.abbrev(id)}\n`);
  }
  return 0;
}

/** Returns the description of a commit with the options `args`, or "" if it has none. */
export function describeText(cli: Cli, commit: ObjectId, args: ByteString[]): ByteString {
  try {
    return describer(cli, parseOptions(cli, args, OPTIONS, USAGE))(commit);
  } catch (error) {
    if (error instanceof Exit) return "";
    throw error;
  }
}

/** `git describe` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const names = o.rest.length > 0 ? o.rest : ["HEAD"];
  if (o.flag("contains")) return describeByDescendant(cli, o, names);

  const checksWorktree = o.flag("dirty") || o.flag("broken");
  if (checksWorktree && o.rest.length > 0) {
    die("--dirty and --broken describe the working tree, so they take no commit");
  }
  const describe = describer(cli, o);
  const mark = checksWorktree ? worktreeMark(cli, o) : "";

  const store = cli.repo.objects;
  for (const name of names) {
    const id = cli.tryRevision(name) ?? die(`'${name}' names no object`);
    if (store.describe(id)?.type === "blob") {
      const { commit, path } = firstPlaceOf(cli, id);
      cli.out(`${describe(commit)}:${path}\n`);
    } else {
      const commit = peelTo(store, id, "commit") ?? die(`'${name}' is not a commit or a blob`);
      cli.out(`${describe(commit)}${mark}\n`);
    }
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
  return die(`no commit in the history of HEAD has the blob ${blob}`);
}
