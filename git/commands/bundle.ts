/**
 * `git bundle`: objects and refs in one file.
 *
 * @module
 */
import { type ByteString, encodeText } from "../_bytes.ts";
import { nativePath, readAt, stat } from "../_files.ts";
import { GitError } from "../errors.ts";
import { LockFile } from "../lock_file.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit, readTag } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { writePack } from "../objects/pack_writer.ts";
import { subjectOf } from "../history/message_parts.ts";
import { fullNames } from "../refs/refspec.ts";
import { parseFilter, type RevListOptions, walkCommits, walkObjects } from "../rev_list.ts";
import { bundleHeaderAt, formatBundleHeader, parseBundleHeader } from "../transport/bundle.ts";
import { PackReceiver } from "../transport/pack_receiver.ts";
import { thinBases } from "../transport/thin_bases.ts";
import { missingPrerequisites, requirePrerequisites } from "../verbs/connect.ts";
import { parseRevs } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type OptionSpecs,
  parseOptions,
  subcommandError,
  usageError,
} from "../verbs/option_parser.ts";
import { timeArgument } from "../verbs/time_arguments.ts";

const USAGE = "git bundle create [options] FILE REVISION...\n" +
  "       git bundle verify [-q] FILE\n" +
  "       git bundle (list-heads | unbundle) FILE [REF...]";

/** The full name of the ref that a name means. */
function fullRef(cli: Cli, name: ByteString): ByteString | undefined {
  const { refs } = cli.repo;
  for (const full of fullNames(name)) {
    const resolved = refs.resolve(full);
    if (resolved?.id !== undefined) return resolved.symbolic ? full : resolved.target;
  }
  return undefined;
}

interface NamedObject {
  id: ObjectId;
  name: ByteString;
}

/** Chooses the refs that a bundle of the commits in `range` offers, among the named objects. */
function headerRefs(
  cli: Cli,
  named: readonly NamedObject[],
  range: ReadonlySet<ObjectId>,
  { since = -Infinity, until = Infinity }: Partial<RevListOptions>,
): NamedObject[] {
  const store = cli.repo.objects;
  const byFullName = new Map(named.map((object) => [fullRef(cli, object.name), object]));
  byFullName.delete(undefined);

  const { commit: commits = [], tag: tags = [] } = Object.groupBy(
    byFullName.values(),
    ({ id }) => store.describe(id)?.type ?? "missing",
  );
  const outOfRange = commits.filter(({ id }) => !range.has(id));
  // A tag is news in itself, even to a receiver that has its commit, so only its date counts.
  const outOfPeriod = tags.filter(({ id }) => {
    const { tagger } = readTag(store, id);
    const { time } = parseSignature(tagger);
    return tagger !== "" && !(time >= since && time <= until);
  });

  for (const { name } of outOfRange) {
    cli.warn(`Leaving out '${name}', whose commit is outside the given range`);
  }
  const withheld = new Set([...outOfRange, ...outOfPeriod]);
  return [...byFullName].filter(([, object]) => !withheld.has(object)).map(([name, { id }]) => ({
    id,
    name: name!,
  }));
}

const CREATE_OPTIONS: OptionSpecs = [
  { names: ["q", "quiet"] },
  { names: ["progress"], unread: "harmless" },
  { names: ["all-progress"], unread: "harmless" },
  { names: ["all-progress-implied"], unread: "harmless" },
  { names: ["version"], kind: "value" },
];

function create(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    CREATE_OPTIONS,
    USAGE,
    { stopAtArgument: true },
  );
  const [file, ...revArgs] = o.rest;
  if (file === undefined) throw usageError("", USAGE);
  const { repo } = cli;
  const store = repo.objects;
  const revs = parseRevs(cli, revArgs, {
    stdin: true,
    takesValue: new Set(["--since", "--until", "--after", "--before", "-n", "--max-count"]),
  });
  const walk: Partial<RevListOptions> = {};
  let limit = Infinity;
  let filterText: ByteString | undefined;
  for (let i = 0; i < revs.rest.length; i++) {
    const word = revs.rest[i]!;
    const equals = word.indexOf("=");
    const name = equals < 0 ? word : word.slice(0, equals);
    const value = (): ByteString => equals < 0 ? revs.rest[++i] ?? "" : word.slice(equals + 1);
    if (name === "--since" || name === "--after") walk.since = timeArgument(cli, value());
    else if (name === "--until" || name === "--before") walk.until = timeArgument(cli, value());
    else if (name === "-n" || name === "--max-count") limit = Number(value());
    else if (/^-\d+$/.test(name)) limit = Number(name.slice(1));
    else if (name === "--max-age") walk.since = Number(value());
    else if (name === "--min-age") walk.until = Number(value());
    else if (name === "--filter") filterText = value();
    else if (name !== "--date-order" && name !== "--topo-order") {
      // Those two are accepted, since the order of a pack is its own.
      throw new Exit(1, `error: Unknown argument ${word}\n`);
    }
  }
  const commits: ObjectId[] = [];
  const others: NamedObject[] = [];
  const filter = filterText === undefined ? undefined : parseFilter(filterText);
  if (filterText !== undefined && filter === undefined) {
    die(`Unknown object filter '${filterText}'`);
  }
  for (const one of revs.include) {
    const commit = peelTo(store, one.id, "commit");
    if (commit === undefined) others.push(one);
    else commits.push(commit);
  }
  const exclude = revs.exclude.map((id) => peelTo(store, id, "commit")).filter((id): id is string =>
    id !== undefined
  );
  const shown = new Set<ObjectId>();
  for (const { id } of walkCommits(store, { include: commits, exclude, ...walk })) {
    if (shown.size >= limit) break;
    shown.add(id);
  }
  const edge = new Set<ObjectId>();
  for (const id of shown) {
    for (const parent of commitLinks(store, id).parents) if (!shown.has(parent)) edge.add(parent);
  }
  const refs = headerRefs(cli, revs.include, shown, walk);
  if (refs.length === 0) die("The bundle would be empty; name a ref with commits in the range");
  const version = o.text("version") === undefined
    ? (repo.algorithm.name === "sha1" && filter === undefined ? 2 : 3)
    : Number(o.text("version"));
  if (version !== 2 && version !== 3) {
    die(`A bundle's version must be 2 or 3, not ${o.text("version")}`);
  }
  if (version === 2 && (repo.algorithm.name !== "sha1" || filter !== undefined)) {
    const cause = filter === undefined ? `of a ${repo.algorithm.name} repository` : "with --filter";
    die(`A bundle ${cause} needs version 3`);
  }
  const header = formatBundleHeader({
    version,
    algorithm: repo.algorithm,
    filter: filterText,
    prerequisites: [...edge].map((id) => ({
      id,
      comment: subjectOf(readCommit(store, id).message),
    })),
    refs,
  });
  const list: { id: ObjectId; path: ByteString }[] = [];
  const sent: ObjectId[] = [];
  for (
    const object of walkObjects(store, {
      include: [...refs.map(({ id }) => ({ id })), ...[...shown].map((id) => ({ id })), ...others],
      exclude: [...exclude, ...edge],
      filter,
    })
  ) {
    if (object.type === "commit") sent.push(object.id);
    list.push({ id: object.id, path: object.path });
  }
  // A receiver with the prerequisites has bases for deltas.
  const thin = thinBases(store, sent, new Set(list.map(({ id }) => id)), list);
  const put = (write: (data: Uint8Array) => void): void => {
    write(header);
    writePack(store, list, write, {
      receiverHas: (id) => thin.has(id),
      boundary: thin.boundary,
    });
  };
  if (file === "-") {
    put((data) => cli.out(data));
    return 0;
  }
  const lock = LockFile.take(cli.fileArgument(file));
  try {
    put((data) => lock.write(data));
    lock.commit(repo.fsync);
  } finally {
    lock.rollback();
  }
  return 0;
}

interface OpenBundle {
  header: ReturnType<typeof bundleHeaderAt>;
  path: ByteString;
}

function open(cli: Cli, file: ByteString): OpenBundle {
  const path = file === "-" ? "/dev/stdin" : cli.fileArgument(file);
  if (file !== "-" && stat(path) === undefined) {
    throw new Exit(1, `error: Cannot read '${file}'\n`);
  }
  try {
    return { header: bundleHeaderAt(path), path };
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Exit(1, `error: Cannot read '${file}'. ${error.message}\n`);
  }
}

function listed(
  cli: Cli,
  refs: readonly { id: ObjectId; name: ByteString }[],
  names: readonly ByteString[],
): void {
  for (const { id, name } of refs) {
    if (names.length === 0 || names.includes(name)) cli.out(`${id} ${name}\n`);
  }
}

/** A sentence that sums a header up, and then the objects that it names. */
function describeBundle(
  { version, algorithm, filter, refs, prerequisites }: OpenBundle["header"],
): ByteString {
  const traits = [`version ${version}`, algorithm.name, ...filter ? [`filtered by ${filter}`] : []];
  const lists = {
    "It provides": refs.map(({ id, name }) => `${id} ${name}\n`),
    "It needs": prerequisites.map(({ id, comment }) => `${id} ${comment}\n`),
  };
  const sections = Object.entries(lists).map(([title, rows]) =>
    rows.length === 0 ? "" : `${title}:\n${rows.join("")}`
  );
  return `This is a bundle (${traits.join(", ")}).\n${sections.join("")}`;
}

function verify(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["q", "quiet"] }], USAGE);
  const [file] = o.rest;
  if (file === undefined) throw usageError("", USAGE);
  if (cli.findRepository() === undefined) {
    throw new Exit(1, "error: Run this in the repository that is to receive the bundle\n");
  }
  const { header } = open(cli, file);
  if (o.flag("quiet") && missingPrerequisites(cli.repo, header).length > 0) return 1;
  requirePrerequisites(cli, header);

  if (!o.flag("quiet")) cli.out(describeBundle(header));
  cli.err(`The bundle ${file} can be used here\n`);
  return 0;
}

function unbundle(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["progress"], unread: "harmless" }], USAGE);
  const [file, ...names] = o.rest;
  if (file === undefined) throw usageError("", USAGE);
  if (file === "-") {
    const data = cli.readStdin();
    const header = parseBundleHeader((at, length) => data.subarray(at, at + length));
    return take(cli, header, [data.subarray(header.packOffset)], names);
  }
  const { header, path } = open(cli, file);
  return take(cli, header, fileFrom(path, header.packOffset), names);
}

function* fileFrom(path: ByteString, at: number): Generator<Uint8Array> {
  using file = Deno.openSync(nativePath(path), { read: true });
  for (;;) {
    const chunk = new Uint8Array(1 << 18);
    const n = readAt(file, chunk, at);
    if (n === 0) return;
    yield chunk.subarray(0, n);
    at += n;
  }
}

function take(
  cli: Cli,
  header: OpenBundle["header"],
  pack: Iterable<Uint8Array>,
  names: readonly ByteString[],
): number {
  const { repo } = cli;
  requirePrerequisites(cli, header);
  using receiver = new PackReceiver(repo.objects.directory, repo.algorithm, {
    store: repo.objects,
    fsync: repo.fsync,
    ...(header.filter === undefined ? {} : { promisor: encodeText("from-bundle\n") }),
  });
  for (const chunk of pack) receiver.write(chunk);
  receiver.finish();
  repo.objects.refresh();
  listed(cli, header.refs, names);
  return 0;
}

/** `git bundle` */
export function run(cli: Cli, args: ByteString[]): number {
  cli.findRepository()?.objects.setReplacements(undefined);
  const [word, ...rest] = args;
  switch (word) {
    case "create":
      return create(cli, rest);
    case "verify":
      return verify(cli, rest);
    case "list-heads": {
      const o = parseOptions(cli, rest, [], USAGE);
      if (o.rest[0] === undefined) throw usageError("", USAGE);
      listed(cli, open(cli, o.rest[0]).header.refs, o.rest.slice(1));
      return 0;
    }
    case "unbundle":
      return unbundle(cli, rest);
    case "-h":
      cli.out(`usage: ${USAGE}\n`);
      return 129;
    default:
      throw subcommandError(word, USAGE);
  }
}
