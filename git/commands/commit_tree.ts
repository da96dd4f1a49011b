/**
 * `commit-tree`: a commit of a tree.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { storeCommit } from "../verbs/signing.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  signingOption,
  usageError,
} from "../verbs/option_parser.ts";
import { encodingHeader } from "../verbs/commit_encoding.ts";

const OPTIONS: OptionSpecs = [
  { names: ["F"], kind: "list", negatable: false },
  { names: ["S", "gpg-sign"], kind: "optional" },
  { names: ["m"], kind: "list", negatable: false },
  { names: ["p"], kind: "list", negatable: false },
];

const USAGE = "git commit-tree [options] TREE";

/** Resolves a name that must be of exactly one type: nothing is peeled. */
function objectOfType(cli: Cli, type: "commit" | "tree", name: ByteString): ObjectId {
  const id = cli.tryRevision(name, { prefer: type === "tree" ? "treeish" : "committish" });
  return id !== undefined && cli.repo.objects.describe(id)?.type === type
    ? id
    : die(`'${name}' does not name a ${type}`);
}

/** The paragraphs of `-m` and `-F`, or without any, the standard input as it is. */
function messageOf(cli: Cli, o: Options): ByteString {
  const paragraphs = o.order.filter(([key]) => key === "m" || key === "F").map(([key, value]) =>
    key === "m" ? `${value}`.replace(/[^\n]$/, "$&\n") : cli.readArgument(`${value}`)
  );
  return paragraphs.length === 0 ? toByteString(cli.readStdin()) : paragraphs.join("\n");
}

/** `git commit-tree` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE);
  if (args.length === 0) throw usageError("", USAGE);

  const named = o.list("p").map((name) => objectOfType(cli, "commit", name));
  const commit = {
    author: cli.ident("author"),
    committer: cli.ident("committer"),
    extra: encodingHeader(cli),
    parents: [...new Set(named)],
    tree: o.rest.length === 1 ? objectOfType(cli, "tree", o.rest[0]!) : die("Name one tree"),
    message: messageOf(cli, o),
  };

  if (commit.parents.length < named.length) cli.error("A parent that is given twice is used once");
  cli.out(`${storeCommit(cli, commit, signingOption(o) ?? false)}\n`);
  return 0;
}
