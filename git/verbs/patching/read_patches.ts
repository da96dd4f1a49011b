/**
 * Choosing, checking and correcting the patches of an input, before any is applied.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import {
  type FilePatch,
  parsePatches,
  recountHunks,
  reversePatch,
} from "../../diff/apply_patch.ts";
import { fixWhitespace, type WhitespaceRule } from "../../diff/whitespace.ts";
import { GitError } from "../../errors.ts";
import { ensureSafePath } from "../../worktree/safe_path.ts";
import { ruleForPath } from "../whitespace.ts";
import { type Context, Exit } from "../context.ts";
import { matchesGlob } from "../../text/glob.ts";
import type { Options } from "../option_parser.ts";
import { pathOf } from "./plan.ts";

/** Fails if a patch names a path that a repository may not contain. */
export function refuseUnsafePaths({ oldName, newName }: FilePatch): void {
  for (const path of [oldName, newName]) {
    try {
      if (path !== undefined) ensureSafePath(path);
    } catch {
      throw new Exit(
        128,
        `error: Cannot patch '${path}': a repository may not contain this path\n`,
      );
    }
  }
}

/** The patches of one input that the options choose, with the paths that they apply to. */
export function readPatches(o: Options, text: ByteString, prefix: ByteString): FilePatch[] {
  const strip = o.text("p") === undefined ? undefined : Number(o.text("p"));
  let parsed: FilePatch[];
  try {
    parsed = parsePatches(o.flag("recount") ? recountHunks(text) : text, { strip });
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Exit(128, `error: ${error.message}\n`);
  }
  if (parsed.length === 0 && !o.flag("allow-empty")) {
    throw new Exit(128, "error: The input contains no patch; pass --allow-empty to accept that\n");
  }

  const rules = o.order.filter(([key, value]) =>
    (key === "include" || key === "exclude") && typeof value === "string"
  );
  const isChosen = (path: ByteString): boolean => {
    const rule = rules.find(([, pattern]) =>
      matchesGlob(String(pattern), path, { pathname: false })
    );
    return rule === undefined ? !rules.some(([key]) => key === "include") : rule[0] === "include";
  };
  // In a subdirectory, Git's own patches name paths from the top, and others from there.
  const fromTop = /^diff --git /m.test(text);
  const root = (fromTop ? "" : prefix) + (o.text("directory") ?? "").replace(/(?<=[^/])\/*$/, "/");
  return (o.flag("reverse") ? parsed.reverse().map(reversePatch) : parsed)
    .map((patch) => ({
      ...patch,
      oldName: patch.oldName && root + patch.oldName,
      newName: patch.newName && root + patch.newName,
    }))
    .filter((patch) => pathOf(patch).startsWith(prefix) && isChosen(pathOf(patch)));
}

/** Whether a header says something about a file, and is followed by no change. */
export function isGarbage(patch: FilePatch): boolean {
  const { oldMode, newMode } = patch;
  const changesMode = oldMode !== undefined && newMode !== undefined && oldMode !== newMode;
  const changesName = patch.isNew || patch.isDelete || patch.isRename || patch.isCopy;
  const changesContent = patch.hunks.length > 0 || patch.binary !== undefined;
  const isBare = oldMode === undefined && newMode === undefined && patch.oldId === "";
  return !(changesMode || changesName || changesContent || isBare);
}

/** Fails if a patch has a header and no change. */
export function refuseGarbage(patch: FilePatch): void {
  if (!isGarbage(patch)) return;
  throw new Exit(128, `error: The patch at line ${patch.line} has a header but no changes\n`);
}

/** The rule of white space for the lines that a patch adds. */
export function ruleOfPatch(context: Context, patch: FilePatch): WhitespaceRule {
  const rule = ruleForPath(context, patch.newName ?? patch.oldName!);
  // A file that already has CRLF keeps it in its new lines.
  rule.crAtEol ||= patch.hunks.some(({ lines }) =>
    lines.some((line) => !line.startsWith("+") && line.endsWith("\r"))
  );
  return rule;
}

/** Counts the blank lines that a patch adds at the end of its file, if the rule forbids them. */
export function blankLinesAtEnd(o: Options, patch: FilePatch, rule: WhitespaceRule): number {
  const last = patch.hunks.at(-1);
  // Without context lines, nothing tells whether a hunk is at the end of its file.
  if (last === undefined || last.newNoEnd || !rule.blankAtEof || o.flag("unidiff-zero")) return 0;

  return last.lines.length - 1 - last.lines.findLastIndex((line) => !/^\+[ \t\r]*$/.test(line));
}

/** `--whitespace=fix` */
export function fixAddedLines(context: Context, o: Options, patches: readonly FilePatch[]): void {
  for (const patch of patches) {
    const rule = ruleOfPatch(context, patch);
    patch.hunks = patch.hunks.map((hunk) => ({
      ...hunk,
      lines: hunk.lines.map((line) =>
        line.startsWith("+") ? `+${fixWhitespace(line.slice(1), rule)}` : line
      ),
    }));

    const dropped = blankLinesAtEnd(o, patch, rule);
    if (dropped === 0) continue;
    const last = patch.hunks.at(-1)!;
    const lines = last.lines.slice(0, -dropped);
    patch.hunks = patch.hunks.with(-1, { ...last, lines, newCount: last.newCount - dropped });
  }
}
