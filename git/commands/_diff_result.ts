/**
 * The code shared by the diff commands: unmerged paths and the exit code.
 *
 * @module
 */
import { ByteWriter } from "../_bytes.ts";
import { lstat, readFileIfAny } from "../_files.ts";
import { formatCombined } from "../diff/combined_diff.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import type { Cli } from "./cli.ts";
import { readWorktreeFile, submoduleHead, worktreeMode } from "../worktree/status.ts";

export function diffResult(
  cli: Cli,
  diff: DiffOutput,
  pairs: DiffPair[],
  rawFull: boolean,
): number {
  if (!diff.quiet) {
    const out = new ByteWriter();
    diff.write(cli, out, pairs, rawFull);
    cli.out(out.view());
  }
  const differs = diff.exitCode && diff.differs(cli, pairs);
  return (differs ? 1 : 0) | (diff.check && diff.problems ? 2 : 0);
}

export function unmergedPairs(
  cli: Cli,
  index: ReturnType<Cli["repo"]["readIndex"]>,
  pairs: DiffPair[],
  base: number,
  d: DiffOutput,
): DiffPair[] {
  const out: DiffPair[] = [];
  for (const pair of pairs) {
    out.push(pair);
    if (pair.status !== "U") continue;
    const entry = index.get(pair.new.path, base === 0 ? 2 : base);
    if ((base > 0 || !d.patch) && entry !== undefined && pair.new.mode !== 0) {
      out.push({
        old: { path: entry.path, mode: entry.mode, id: entry.id, idKnown: true },
        new: {
          path: entry.path,
          mode: pair.new.mode,
          id: cli.repo.algorithm.zero,
          idKnown: false,
          load: () => readFileIfAny(cli.repo.worktreePath(entry.path)) ?? new Uint8Array(0),
        },
        status: "M",
        score: 0,
      });
    }
  }
  return out;
}

export function showUnmerged(cli: Cli, d: DiffOutput, pairs: DiffPair[]): number {
  const { repo } = cli;
  const index = repo.readIndex();
  const format = d.format(cli);
  // Combined diffs come first.
  const rest: DiffPair[] = [];
  for (const pair of pairs) {
    const path = pair.new.path;
    const ours = index.get(path, 2), theirs = index.get(path, 3);
    if (ours === undefined || theirs === undefined) {
      rest.push(pair);
      continue;
    }
    if (pair.status !== "U") continue;
    const info = lstat(repo.worktreePath(path));
    const commit = info?.isDirectory ? submoduleHead(repo.worktreePath(path)) : undefined;
    const data = info === undefined || info.isDirectory
      ? new TextEncoder().encode(commit === undefined ? "" : `Subproject commit ${commit}\n`)
      : readWorktreeFile(repo, path, worktreeMode(info, ours.mode, true));
    cli.out(formatCombined(
      repo.objects,
      path,
      [ours, theirs].map((entry) => ({ mode: entry.mode, id: entry.id, path })),
      {
        path,
        mode: pair.new.mode,
        id: repo.algorithm.zero,
        idKnown: false,
        load: () => data,
      },
      d.combined !== "c",
      { ...format, inWorktree: true },
    ));
  }
  cli.out(d.show(cli, d.process(cli, rest), false));
  return d.exitCode && pairs.length > 0 ? 1 : 0;
}
