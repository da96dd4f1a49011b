/**
 * `git replace`: refs that make one object stand for another.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { formatCommit } from "../objects/objects.ts";
import { die, Exit } from "../verbs/context.ts";
import { wildmatch } from "../wildmatch.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, usageError } from "./_options.ts";

const USAGE = "git replace [-f] OBJECT REPLACEMENT\n" +
  "       git replace [-f] --graft COMMIT [PARENT...]\n" +
  "       git replace -d OBJECT...\n" +
  "       git replace [--format=FORMAT] [-l PATTERN]";
const PREFIX = "refs/replace/";

const OPTIONS: OptionSpecs = [
  { names: ["l", "list"], negatable: false },
  { names: ["d", "delete"], negatable: false },
  { names: ["g", "graft"] },
  { names: ["f", "force"] },
  { names: ["raw"], unread: "refused" },
  { names: ["format"], kind: "value" },
];

/** `git replace` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  const { repo } = cli;
  repo.objects.setReplacements(undefined);
  const { objects, refs } = repo;
  const resolve = (name: ByteString): ObjectId => {
    const id = cli.tryRevision(name);
    if (id !== undefined) return id;
    const problem = o.flag("graft")
      ? `Cannot find an object named '${name}'`
      : `Cannot find an object named '${name}'`;
    throw new Exit(255, `error: ${problem}\n`);
  };
  const type = (id: ObjectId): string => objects.describe(id)?.type ?? "bad";
  const put = (id: ObjectId, replacement: ObjectId): number => {
    const name = PREFIX + id;
    if (type(id) !== type(replacement) && !o.flag("force")) {
      return cli.error(
        `Cannot replace the ${type(id)} ${id} with the ${type(replacement)} ${replacement}; ` +
          "pass -f to allow another type",
        255,
      );
    }
    const before = refs.id(name);
    if (before !== undefined && !o.flag("force")) {
      return cli.error(`The replacement '${name}' already exists; pass -f to change it`, 255);
    }
    refs.update({ name, newId: replacement, oldId: before ?? repo.algorithm.zero });
    return 0;
  };
  if (o.flag("delete")) {
    let failed = 0;
    for (const raw of o.rest) {
      const id = cli.tryRevision(raw);
      if (id === undefined) {
        failed = cli.error(`Cannot find an object named '${raw}'`);
        continue;
      }
      if (refs.id(PREFIX + id) === undefined) {
        failed = cli.error(`Object ${id} has no replacement`);
        continue;
      }
      refs.update({ name: PREFIX + id, newId: repo.algorithm.zero });
      cli.out(`Removed the replacement of ${id}\n`);
    }
    return failed;
  }
  if (o.flag("graft")) {
    if (o.rest.length === 0) throw usageError("", USAGE);
    const [name, ...parents] = o.rest as [ByteString, ...ByteString[]];
    const id = peelTo(objects, resolve(name), "commit") ??
      die(`Cannot find a commit named '${name}'`);
    const replacement = objects.write(
      "commit",
      formatCommit({
        ...readCommit(objects, id),
        parents: parents.map((one) =>
          peelTo(objects, resolve(one), "commit") ?? die(`Cannot find a commit named '${one}'`)
        ),
      }),
    );
    if (replacement === id) return cli.error(`Commit ${id} already has these parents`, 255);
    return put(id, replacement);
  }
  if (o.flag("list") || o.rest.length === 0) {
    if (o.rest.length > 1) throw usageError("", USAGE);
    const format = o.text("format") ?? "short";
    for (const ref of refs.list(PREFIX)) {
      const id = ref.name.slice(PREFIX.length);
      if (o.rest[0] !== undefined && !wildmatch(o.rest[0], id)) continue;
      if (format === "short") cli.out(`${id}\n`);
      else if (format === "medium") cli.out(`${id} -> ${ref.id}\n`);
      else if (format === "long") cli.out(`${id} (${type(id)}) -> ${ref.id} (${type(ref.id)})\n`);
      else {
        return cli.error(
          `--format takes short, medium or long, not '${format}'`,
          255,
        );
      }
    }
    return 0;
  }
  if (o.rest.length !== 2) throw usageError("Expected an object and its replacement", USAGE);
  return put(resolve(o.rest[0]!), resolve(o.rest[1]!));
}
