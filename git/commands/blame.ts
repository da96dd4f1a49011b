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
import { cleanWorktreeContent } from "../worktree_content.ts";
import { blameFile, formatBlame } from "./_blame.ts";
import { type Options, type OptionSpecs, parseOptions, usageError } from "./_options.ts";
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
  { names: ["ignore-rev"], kind: "value", unread: "ignored" },
  { names: ["ignore-revs-file"], kind: "value", unread: "ignored" },
  { names: ["incremental"] },
  { names: ["l"] },
  { names: ["L"], kind: "list" },
  { names: ["line-porcelain"] },
  { names: ["M"], kind: "optional" },
  { names: ["p", "porcelain"] },
  { names: ["progress"] },
  { names: ["reverse"], unread: "ignored" },
  { names: ["root"] },
  { names: ["s"] },
  { names: ["S"], kind: "value", unread: "ignored" },
  { names: ["e", "show-email"] },
  { names: ["f", "show-name"] },
  { names: ["n", "show-number"] },
  { names: ["after", "since"], kind: "value", unread: "ignored" },
  { names: ["t"] },
  { names: ["w"] },
];

/** Returns the operands before `--`. The options of `log` and `diff` among them get a warning. */
function leadingOperands(cli: Cli, o: Options): ByteString[] {
  const words = o.dashes < 0 ? o.rest : o.rest.slice(0, o.dashes);
  if (words.includes("--exclude-promisor-objects")) throw usageError("", USAGE);

  for (const word of words) {
    if (word.startsWith("-")) cli.warn(`${word} is not supported by this Git and is ignored`);
  }
  return words.filter((word) => !word.startsWith("-"));
}

/** `git blame` and `git annotate` */
export function run(cli: Cli, args: ByteString[], command: string): number {
  const o = parseOptions(cli, args, OPTIONS, USAGE, { forwardsOthers: true });
  const contents = o.text("contents");
  const plain = leadingOperands(cli, o);
  const after = o.dashes < 0 ? [] : o.rest.slice(o.dashes);

  const revs: ByteString[] = [];
  let path: ByteString | undefined;
  if (after.length > 0) {
    path = after[0];
    revs.push(...plain);
    if (after.length === 2 && revs.length === 0) revs.push(after[1]!);
  } else if (plain.length === 1) path = plain[0];
  else if (plain.length >= 2) {
    // Both "<rev> <file>" and "<file> <rev>" are taken.
    const last = plain.at(-1)!;
    if (stat(cli.fileArgument(last)) !== undefined || cli.tryRevision(last) === undefined) {
      [path] = [plain.pop()!];
    } else path = plain.shift();
    revs.push(...plain);
  }
  if (path === undefined) throw usageError("", USAGE);

  const full = cli.pathArgument(path);
  const { repo } = cli;
  let start: ObjectId | undefined;
  const stop: ObjectId[] = [];
  for (const rev of revs) {
    const parsed = parseRevs(cli, [rev], { onlyRevisions: true });
    for (const { id } of parsed.include) start = peelTo(repo.objects, id, "commit");
    for (const id of parsed.exclude) stop.push(peelTo(repo.objects, id, "commit")!);
  }
  let worktree: Uint8Array | undefined;
  if (start === undefined || contents !== undefined) {
    if (contents !== undefined) {
      worktree = contents === "-" ? cli.readStdin() : readFileIfAny(cli.fileArgument(contents)) ??
        die(`Cannot read '${contents}': the file is missing`);
    } else if (revs.length === 0 && repo.paths.workTree !== undefined) {
      worktree = lstat(repo.worktreePath(full))?.isSymlink
        ? fromByteString(readLink(repo.worktreePath(full)))
        : readFileIfAny(repo.worktreePath(full));
      if (worktree === undefined) {
        const isTracked = repo.readIndex().hasPath(full);
        die(
          isTracked
            ? `Cannot read '${path}': the file is missing`
            : `no such path '${full}' in HEAD`,
        );
      }
    }
    start ??= repo.head() ?? die("HEAD points to no commit");
  }

  const content = worktree && cleanWorktreeContent(repo, full, worktree);
  const result = blameFile(cli, start, full, content, stop, o);
  if (o.flag("progress")) {
    const total = result.entries.reduce((sum, entry) => sum + entry.count, 0);
    cli.err(`Blaming lines: 100% (${total}/${total}), done.\n`);
  }
  cli.out(formatBlame(cli, result, o, command === "annotate"));
  return 0;
}
