/**
 * `git name-rev`: names commits after the refs that reach them.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { shortenRef } from "../ref_filter.ts";
import { die } from "../verbs/context.ts";
import { wildmatch } from "../wildmatch.ts";
import type { Cli } from "./cli.ts";
import { landmarksOf, nameCommits, type NamedRef } from "./_commit_names.ts";
import { type Options, type OptionSpecs, parseOptions, usageError } from "./_options.ts";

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

/** Whether a pattern fits a ref's name without some of its leading components. */
function fitsEnding(pattern: ByteString, name: ByteString): boolean {
  return [...name.matchAll(/\//g)].some(({ index }) => wildmatch(pattern, name.slice(index + 1)));
}

/** Returns the refs that the options allow. A ref that was asked for by a short name keeps one. */
function allowedRefs(cli: Cli, o: Options): NamedRef[] {
  const wanted = o.list("refs");
  const fits = (patterns: ByteString[], name: ByteString): boolean =>
    patterns.some((pattern) => wildmatch(pattern, name) || fitsEnding(pattern, name));

  return cli.repo.refs.list(o.flag("tags") ? "refs/tags/" : "refs/")
    .filter(({ broken, name }) => !broken && !fits(o.list("exclude"), name))
    .filter(({ name }) => wanted.length === 0 || fits(wanted, name))
    .map(({ name, id }) => {
      const isShort = (o.flag("tags") && o.flag("name-only")) ||
        wanted.some((pattern) => fitsEnding(pattern, name));
      const label = isShort
        ? shortenRef(cli.repo, name, false)
        : name.replace(/^refs\/(heads\/)?/, "");
      return { name, id, label };
    });
}

/** Names the objects that refs point to, and commits; at least those of `needed`, if it is given. */
function findNames(cli: Cli, o: Options, needed?: ObjectId[]): Map<ObjectId, ByteString> {
  const store = cli.repo.objects;
  const oldestTime = needed?.filter((id) => store.describe(id)?.type === "commit")
    .reduce((time, id) => Math.min(time, commitLinks(store, id).time), Infinity) ?? -Infinity;

  const refs = allowedRefs(cli, o);
  const names = nameCommits(store, landmarksOf(store, refs), oldestTime - CLOCK_ERROR_SECONDS);
  for (const { id, label } of refs) if (!names.has(id)) names.set(id, label);
  return names;
}

function annotateInput(cli: Cli, o: Options): void {
  const names = findNames(cli, o);
  const fullId = new RegExp(
    `(?<![0-9a-f])[0-9a-f]{${cli.repo.algorithm.hexSize}}(?![0-9a-f])`,
    "g",
  );

  cli.out(
    toByteString(cli.readStdin()).replace(fullId, (id) => {
      const name = names.get(id);
      if (name === undefined) return id;
      return o.flag("name-only") ? name : `${id} (${name})`;
    }),
  );
}

function nameAll(cli: Cli, o: Options): void {
  for (const [id, name] of findNames(cli, o)) {
    if (cli.repo.objects.describe(id)?.type !== "commit") continue;
    cli.out(o.flag("name-only") ? `${name}\n` : `${id} ${name}\n`);
  }
}

function nameArguments(cli: Cli, o: Options): void {
  const store = cli.repo.objects;
  const objects = o.rest.flatMap((argument) => {
    let id = cli.tryRevision(argument);
    if (id !== undefined && !store.has(id)) id = undefined;
    if (id !== undefined && o.flag("peel-tag")) id = peelTo(store, id, "commit");
    if (id !== undefined) return { argument, id };

    cli.err(`Skipping '${argument}': it names no ${o.flag("peel-tag") ? "commit" : "object"}.\n`);
    return [];
  });

  const names = findNames(cli, o, objects.map(({ id }) => id));
  const fallback = (id: ObjectId): ByteString => {
    if (!o.negated("undefined")) return "undefined";
    return o.flag("always") ? cli.abbrev(id) : die(`no ref leads to ${id}`);
  };
  for (const { argument, id } of objects) {
    if (!o.flag("name-only")) cli.out(`${argument} `);
    cli.out(`${names.get(id) ?? fallback(id)}\n`);
  }
}

/** `git name-rev` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const readsInput = o.flag("annotate-stdin") || o.flag("stdin");
  if (o.flag("stdin")) cli.warn("--stdin is the old name of --annotate-stdin");
  if ([readsInput, o.flag("all"), o.rest.length > 0].filter(Boolean).length > 1) {
    throw usageError("error: give only one of commits, --all and --annotate-stdin", USAGE);
  }

  if (readsInput) annotateInput(cli, o);
  else if (o.flag("all")) nameAll(cli, o);
  else nameArguments(cli, o);
  return 0;
}
