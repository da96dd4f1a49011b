/**
 * `mktree`: a tree from the lines of `ls-tree`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { formatTree, isGitlinkMode, isTreeMode, type TreeEntry } from "../objects/objects.ts";
import { unquotePath } from "../text/quote.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { isObjectId } from "../objects/hash_algorithm.ts";

const OPTIONS: OptionSpecs = [{ names: ["batch"] }, { names: ["missing"] }, { names: ["z"] }];
const RECORD = /^(?<mode>[0-7]+) (?<type>\w+) (?<id>[0-9a-f]+)\t(?<name>.*)$/s;

/** The groups of records between empty ones, each as soon as it is complete. */
function* paragraphs(records: Iterable<ByteString>): Generator<ByteString[]> {
  const pending: ByteString[] = [];
  for (const record of records) {
    if (record === "") yield pending.splice(0);
    else pending.push(record);
  }
  if (pending.length > 0) yield pending;
}

function typeOfMode(mode: number): string {
  return isTreeMode(mode) ? "tree" : isGitlinkMode(mode) ? "commit" : "blob";
}

/** The entry of which a record is the line in `ls-tree`, if there is one. */
function entryOf({ repo }: Cli, o: Options, record: ByteString): TreeEntry | undefined {
  const { mode: octal = "", type, id = "", name: text = "" } = RECORD.exec(record)?.groups ?? {};
  const mode = parseInt(octal, 8);
  const name = text.startsWith('"') && !o.flag("z") ? unquotePath(text)?.path : text;

  const isSound = type === typeOfMode(mode) && isObjectId(repo.algorithm, id);
  return isSound && name?.includes("/") === false ? { mode, name, id } : undefined;
}

/** The entries for which the repository has no object of the right type. */
function unbacked({ repo: { objects } }: Cli, o: Options, entries: TreeEntry[]): TreeEntry[] {
  // `has()` keeps a partial clone from fetching what may be missing.
  return entries
    .filter(({ mode, id }) => !isGitlinkMode(mode) && (!o.flag("missing") || objects.has(id)))
    .filter(({ mode, id }) => objects.describe(id)?.type !== typeOfMode(mode));
}

function treeOf(cli: Cli, o: Options, records: ByteString[]): Uint8Array {
  const entries = records.map((record) =>
    entryOf(cli, o, record) ??
      die(
        `Expected a mode, its type, an ID, a tab and a name without slashes, but read '${record}'`,
      )
  );

  const lacking = unbacked(cli, o, entries).map(({ mode, id, name }) =>
    `no ${typeOfMode(mode)} ${id} for '${name}'`
  );
  return lacking.length === 0
    ? formatTree(entries)
    : die(`The repository has ${lacking.join(", ")}`);
}

/** `git mktree` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, "git mktree [options] < ENTRIES");
  const input = cli.stdinLines(o.flag("z") ? "\0" : "\n");

  for (const records of o.flag("batch") ? paragraphs(input) : [[...input]]) {
    cli.out(`${cli.repo.objects.write("tree", treeOf(cli, o, records))}\n`);
    cli.flush();
  }
  return 0;
}
