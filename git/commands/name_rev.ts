/**
 * `git name-rev`: names commits after the refs that reach them.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { shortenRef } from "../refs/ref_filter.ts";
import { die } from "../verbs/context.ts";
import { matchesGlob } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import { landmarksOf, nameCommits, type NamedRef } from "./_commit_names.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";

const OPTIONS: OptionSpecs = [
  { names: ["all"] },
  { names: ["always"] },
  { names: ["annotate-stdin"] },
  { names: ["exclude"], kind: "list" },
  { names: ["name-only"] },
  { names: ["peel-tag"] },
  { names: ["refs"], kind: "list" },
  { names: ["stdin"] },
  { names: ["tags"] },
  { names: ["undefined"] },
];
const USAGE = "git name-rev [<options>] (<commit>... | --all | --annotate-stdin)";
/** How much older than a commit its descendants may claim to be, and still be searched. */
const CLOCK_ERROR_SECONDS = 7 * 86_400;

/** A choice among the refs. A pattern may leave out leading components of a name. */
interface RefSelection {
  readonly below?: ByteString;
  readonly only?: readonly ByteString[];
  readonly except?: readonly ByteString[];
  /** Whether all labels are short, and not only those that a pattern spells so. */
  readonly shortens?: boolean;
}

/** Returns the selected refs with their labels. */
export function selectRefs(
  { repo }: Cli,
  { below = "refs/", only = [], except = [], shortens = false }: RefSelection,
): NamedRef[] {
  const refs = repo.refs.list(below).filter(({ broken }) => !broken);
  const spellings = only.length + except.length === 0
    ? []
    : refs.flatMap((ref) =>
      ref.name.split("/").map((_, omitted, parts) => ({
        ref,
        omitted,
        text: parts.slice(omitted).join("/"),
      }))
    );
  const lookUp = (patterns: readonly ByteString[]) =>
    spellings.filter(({ text }) => patterns.some((pattern) => matchesGlob(pattern, text)));

  // The shortest spelling of a ref comes last, so it is the one that the map keeps.
  const hits = only.length > 0 ? lookUp(only) : refs.map((ref) => ({ ref, omitted: 0 }));
  const selected = new Map(hits.map(({ ref, omitted }) => [ref, shortens || omitted > 0]));
  for (const { ref } of lookUp(except)) selected.delete(ref);

  return Array.from(selected, ([{ name, id }, isShort]) => ({
    name,
    id,
    label: isShort ? shortenRef(repo, name, false) : name.replace(/^refs\/(heads\/)?/, ""),
  }));
}

/** Names the objects that refs point to, and commits; at least those of `needed`, if it is given. */
export function namesFor(
  cli: Cli,
  refs: NamedRef[],
  needed?: ObjectId[],
): Map<ObjectId, ByteString> {
  const store = cli.repo.objects;
  const oldestTime = needed?.filter((id) => store.describe(id)?.type === "commit")
    .reduce((time, id) => Math.min(time, commitLinks(store, id).time), Infinity) ?? -Infinity;

  const names = nameCommits(store, landmarksOf(store, refs), oldestTime - CLOCK_ERROR_SECONDS);
  for (const { id, label } of refs) if (!names.has(id)) names.set(id, label);
  return names;
}

/** An object and the word that stands for it. */
interface Subject {
  readonly word: ByteString;
  readonly id: ObjectId;
}

/** Returns the words that name a `kind`, with their objects, and reports the others. */
export function identify(cli: Cli, words: ByteString[], kind: "commit" | "object"): Subject[] {
  const store = cli.repo.objects;
  const subjects = words.map((word) => ({ word, id: cli.tryRevision(word) }))
    .filter(({ id }) => id !== undefined && store.has(id))
    .map(({ word, id }) => ({ word, id: kind === "object" ? id : peelTo(store, id!, kind) }))
    .filter((subject): subject is Subject => subject.id !== undefined);

  const known = new Set(subjects.map(({ word }) => word));
  for (const word of words) {
    if (!known.has(word)) cli.err(`Skipping '${word}': it names no ${kind}.\n`);
  }
  return subjects;
}

/** Output with a gap for each name. */
type Template = (ByteString | { id: ObjectId })[];

function tableOf(subjects: Subject[], isBare: boolean): Template {
  return subjects.flatMap(({ word, id }) => [isBare ? "" : `${word} `, { id }, "\n"]);
}

/** The standard input, with a gap at each full ID that has a name. */
function annotatedInput(cli: Cli, names: Map<ObjectId, ByteString>, isBare: boolean): Template {
  const longHex = new RegExp(`([0-9a-f]{${cli.repo.algorithm.hexSize},})`);
  return toByteString(cli.readStdin()).split(longHex).flatMap((piece): Template => {
    if (!names.has(piece)) return [piece];
    return isBare ? [{ id: piece }] : [`${piece} (`, { id: piece }, ")"];
  });
}

function placeholder(cli: Cli, o: Options, id: ObjectId): ByteString {
  if (o.negated("undefined") && !o.flag("always")) die(`no ref leads to ${id}`);
  return o.negated("undefined") ? cli.abbrev(id) : "undefined";
}

/** `git name-rev` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const isBare = o.flag("name-only");
  const readsInput = o.flag("annotate-stdin") || o.flag("stdin");
  const needsEveryName = readsInput || o.flag("all");
  if (o.rest.length > 0 ? needsEveryName : readsInput && o.flag("all")) {
    throw usageError("error: give only one of commits, --all and --annotate-stdin", USAGE);
  }

  const refs = selectRefs(cli, {
    only: o.list("refs"),
    except: o.list("exclude"),
    ...o.flag("tags") && { below: "refs/tags/", shortens: isBare },
  });
  const typed = identify(cli, o.rest, o.flag("peel-tag") ? "commit" : "object");
  const names = namesFor(cli, refs, needsEveryName ? undefined : typed.map(({ id }) => id));
  const reached = [...o.flag("all") ? names.keys() : []]
    .filter((id) => cli.repo.objects.describe(id)?.type === "commit").map((id) => ({
      word: id,
      id,
    }));

  if (o.flag("stdin")) cli.warn("--stdin is the old name of --annotate-stdin");
  const template = readsInput
    ? annotatedInput(cli, names, isBare)
    : tableOf([...typed, ...reached], isBare);
  for (const piece of template) {
    cli.out(
      typeof piece === "string" ? piece : names.get(piece.id) ?? placeholder(cli, o, piece.id),
    );
  }
  return 0;
}
