/**
 * `git blame`: the commit that last changed each line.
 *
 * @module
 */
import { type ByteString, fromByteString } from "../_bytes.ts";
import { lstat, readFileIfAny, readLink, stat } from "../_files.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { parseRevs } from "../verbs/revisions.ts";
import { die } from "../verbs/context.ts";
import { cleanWorktreeContent } from "../worktree/worktree_content.ts";
import { blameFile, formatBlame } from "./_blame.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  usageError,
} from "../verbs/option_parser.ts";
import type { Cli } from "./cli.ts";

const USAGE = "git blame [options] [REVISION] [--] FILE";

const OPTIONS: OptionSpecs = [
  { names: ["abbrev"], kind: "optional" },
  { names: ["b"] },
  { names: ["c"] },
  { names: ["C"], kind: "optional" },
  { names: ["contents"], kind: "value" },
  { names: ["date"], kind: "value" },
  { names: ["first-parent"] },
  { names: ["ignore-rev"], kind: "list" },
  { names: ["ignore-revs-file"], kind: "list" },
  { names: ["incremental"] },
  { names: ["l"] },
  { names: ["L"], kind: "list" },
  { names: ["line-porcelain"] },
  { names: ["M"], kind: "optional" },
  { names: ["p", "porcelain"] },
  { names: ["progress"] },
  { names: ["reverse"], unread: "refused" },
  { names: ["root"] },
  { names: ["s"] },
  { names: ["S"], kind: "value", unread: "refused" },
  { names: ["e", "show-email"] },
  { names: ["f", "show-name"] },
  { names: ["n", "show-number"] },
  { names: ["after", "since"], kind: "value", unread: "refused" },
  { names: ["t"] },
  { names: ["textconv"] },
  { names: ["w"] },
];

/** Returns the operands before `--`. The options of `log` and `diff` among them are refused. */
function leadingOperands(o: Options): ByteString[] {
  const words = o.dashes < 0 ? o.rest : o.rest.slice(0, o.dashes);
  if (words.includes("--exclude-promisor-objects")) throw usageError("", USAGE);

  for (const word of words) {
    if (word.startsWith("-")) die(`${word} is not supported by this Git`);
  }
  return words;
}

/** Tells the file from the revisions, which may stand on either side of it. */
function operandsOf(
  cli: Cli,
  o: Options,
): [path: ByteString | undefined, ...revisions: ByteString[]] {
  const before = leadingOperands(o);
  const [marked, ...trailing] = o.dashes < 0 ? [] : o.rest.slice(o.dashes);
  if (marked !== undefined) {
    return [marked, ...before.length === 0 && trailing.length === 1 ? trailing : before];
  }

  const isRevision = (word: ByteString) => !stat(cli.fileArgument(word)) && cli.tryRevision(word);
  const at = before.length < 2 || isRevision(before.at(-1)!) ? 0 : before.length - 1;
  return [before[at], ...before.toSpliced(at, 1)];
}

/** The content of a file or link in the worktree; `undefined` in a bare repository. */
function uncommitted({ repo }: Cli, path: ByteString): Uint8Array | undefined {
  if (repo.paths.workTree === undefined) return undefined;

  const file = repo.worktreePath(path);
  const data = lstat(file)?.isSymlink ? fromByteString(readLink(file)) : readFileIfAny(file);
  return data ?? die(
    repo.readIndex().hasPath(path)
      ? `Cannot read '${path}': the file is missing`
      : `no such path '${path}' in HEAD`,
  );
}

/** `git blame` and `git annotate` */
export function run(cli: Cli, args: ByteString[], command: string): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE, { forwardsOthers: true });
  const [path, ...revisions] = operandsOf(cli, o);
  if (path === undefined) throw usageError("", USAGE);

  const { repo } = cli;
  const full = cli.pathArgument(path);
  const substitute = o.text("contents");
  const worktree = substitute !== undefined
    ? fromByteString(cli.readArgument(substitute))
    : revisions.length === 0
    ? uncommitted(cli, full)
    : undefined;

  const ranges = revisions.map((word) => parseRevs(cli, [word], { onlyRevisions: true }));
  const commitOf = (id: ObjectId) => peelTo(repo.objects, id, "commit");
  const stop = ranges.flatMap(({ exclude }) => exclude).map((id) => commitOf(id)!);
  const tip = ranges.flatMap(({ include }) => include).at(-1);
  const start = (tip && commitOf(tip.id)) ?? repo.head() ?? die("HEAD points to no commit");

  const content = worktree && cleanWorktreeContent(repo, full, worktree);
  const result = blameFile(cli, start, full, content, stop, o);
  if (o.flag("progress")) {
    const total = result.entries.reduce((sum, entry) => sum + entry.count, 0);
    cli.err(`Blaming lines: 100% (${total}/${total}), done.\n`);
  }
  cli.out(formatBlame(cli, result, o, command === "annotate"));
  return 0;
}
