/**
 * `commit-tree`: a commit of a tree.
 *
 * @module
 */
import { type ByteString, toByteString } from "../_bytes.ts";
import { readFileIfAny } from "../_files.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { encodingHeader } from "../verbs/record_commit.ts";
import { storeCommit } from "../verbs/signing.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions, signingOption, usageError } from "./_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["p"], kind: "list", negatable: false },
  { names: ["m"], kind: "list", negatable: false },
  { names: ["F"], kind: "list", negatable: false },
  { names: ["S", "gpg-sign"], kind: "optional" },
];

/** `git commit-tree` */
export function run(cli: Cli, args: ByteString[]): number {
  const usage = "git commit-tree [options] TREE";
  const o = parseOptions(cli, args, OPTIONS, usage);
  if (args.length === 0) throw usageError("", usage);
  if (o.rest.length !== 1) die("Name one tree");
  const { repo } = cli;
  const treeId = cli.tryRevision(o.rest[0]!, { prefer: "treeish" });
  if (treeId === undefined) die(`Cannot find an object named '${o.rest[0]}'`);
  if (repo.objects.describe(treeId)?.type !== "tree") die(`${treeId} is not a tree`);
  const parents: ObjectId[] = [];
  for (const name of o.list("p")) {
    const id = cli.tryRevision(name, { prefer: "committish" });
    if (id === undefined) die(`Cannot find an object named '${name}'`);
    if (repo.objects.describe(id)?.type !== "commit") die(`${id} is not a commit`);
    if (parents.includes(id)) cli.err(`error: The parent ${id} is given twice, and is used once\n`);
    else parents.push(id);
  }
  let message = "";
  let given = false;
  for (const [key, value] of o.order) {
    if (key !== "m" && key !== "F") continue;
    given = true;
    if (message !== "") message += "\n";
    if (key === "m") message += value;
    else {message += toByteString(
        value === "-" ? cli.readStdin() : readFileIfAny(cli.fileArgument(value as string)) ??
          die(`Cannot read '${value}': the file is missing`),
      );}
    if (!message.endsWith("\n")) message += "\n";
  }
  if (!given) message = toByteString(cli.readStdin());
  const commit = {
    tree: treeId,
    parents,
    author: cli.ident("author"),
    committer: cli.ident("committer"),
    extra: encodingHeader(cli),
    message,
  };
  cli.out(`${storeCommit(cli, commit, signingOption(o) ?? false)}\n`);
  return 0;
}
