/**
 * `git replace`: refs that make one object stand for another.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { formatCommit } from "../objects/objects.ts";
import { Exit } from "../verbs/context.ts";
import { matchesGlob } from "../text/glob.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { type Form, performForm } from "./_forms.ts";

const USAGE = "git replace [-f] OBJECT REPLACEMENT\n" +
  "       git replace [-f] --graft COMMIT [PARENT...]\n" +
  "       git replace -d OBJECT...\n" +
  "       git replace [--format=FORMAT] [-l PATTERN]";
const PREFIX = "refs/replace/";

const OPTIONS: OptionSpecs = [
  { names: ["d", "delete"], negatable: false },
  { names: ["f", "force"] },
  { names: ["format"], kind: "value" },
  { names: ["g", "graft"] },
  { names: ["l", "list"], negatable: false },
  { names: ["raw"], unread: "refused" },
];

function fail(text: ByteString): never {
  throw new Exit(255, `error: ${text}\n`);
}

function objectNamed(cli: Cli, name: ByteString): ObjectId {
  return cli.tryRevision(name) ?? fail(`Cannot find an object named '${name}'`);
}

function typeOf({ repo }: Cli, id: ObjectId): string {
  return repo.objects.describe(id)?.type ?? "bad";
}

/** Stores a replacement. Without `--force`, it must be the first, and of the original's type. */
function store(cli: Cli, o: Options, [original, standIn]: readonly ObjectId[]): void {
  const { refs, algorithm: { zero } } = cli.repo;
  const name = PREFIX + original;
  const oldId = refs.id(name) ?? zero;
  const [from, to] = [original!, standIn!].map((id) => typeOf(cli, id));

  const risks = [oldId !== zero && "has a replacement", from !== to && `is a ${from}, not a ${to}`]
    .filter(Boolean);
  if (risks.length > 0 && !o.flag("force")) {
    fail(`Object ${original} ${risks.join(" and ")}; pass -f to replace it all the same`);
  }
  refs.update({ name, oldId, newId: standIn });
}

function replace(cli: Cli, o: Options): void {
  store(cli, o, o.rest.map((name) => objectNamed(cli, name)));
}

function graft(cli: Cli, o: Options): void {
  const { objects } = cli.repo;
  const [child, ...parents] = o.rest.map((name) =>
    cli.tryCommit(name) ?? fail(`Cannot find a commit named '${name}'`)
  );
  const commit = readCommit(objects, child!);
  if (commit.parents.join() === parents.join()) fail(`Commit ${child} already has these parents`);

  store(cli, o, [child!, objects.write("commit", formatCommit({ ...commit, parents }))]);
}

function remove(cli: Cli, o: Options): number {
  const { refs, algorithm } = cli.repo;
  const replaced = new Set(refs.list(PREFIX).map(({ name }) => name.slice(PREFIX.length)));
  const ids = o.rest.map((name) => cli.tryRevision(name) ?? name);

  for (const id of new Set(ids.filter((id) => replaced.has(id)))) {
    refs.update({ name: PREFIX + id, newId: algorithm.zero });
    cli.out(`Removed the replacement of ${id}\n`);
  }

  const others = ids.filter((id) => !replaced.has(id));
  return others.length === 0 ? 0 : cli.error(`There is no replacement of ${others.join(", ")}`);
}

/** How many objects of a pair each format shows, and whether with their types. */
const FORMATS = new Map([
  ["long", { count: 2, hasTypes: true }],
  ["medium", { count: 2, hasTypes: false }],
  ["short", { count: 1, hasTypes: false }],
]);

function list(cli: Cli, o: Options): void {
  const format = o.text("format") || "short";
  const { count, hasTypes } = FORMATS.get(format) ??
    fail(`--format takes short, medium or long, not '${format}'`);
  const spell = (id: ObjectId) => hasTypes ? `${id} (${typeOf(cli, id)})` : id;

  const pairs = cli.repo.refs.list(PREFIX).map(({ name, id }) => [name.slice(PREFIX.length), id])
    .filter(([original]) => matchesGlob(o.rest[0] ?? "*", original!));
  cli.out(joinLines(pairs.map((pair) => pair.slice(0, count).map(spell).join(" -> "))));
}

const FORMS: readonly Form[] = [
  { allows: ["force"], operands: [2, 2], perform: replace },
  { allows: ["format"], operands: [0, 0], perform: list },
  { needs: "delete", operands: [1, Infinity], perform: remove },
  { needs: "graft", allows: ["force"], operands: [1, Infinity], perform: graft },
  { needs: "list", allows: ["format"], operands: [0, 1], perform: list },
];

/** `git replace` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  cli.repo.objects.setReplacements(undefined);
  return performForm(cli, o, FORMS, USAGE);
}
