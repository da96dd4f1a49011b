/**
 * `--check`: whitespace that should not be there, by `core.whitespace` and attributes.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { type DiffFormatOptions, looksBinary } from "../diff/diff_format.ts";
import { compareLines } from "../diff/line_diff.ts";
import { Lines } from "../diff/lines.ts";
import { MemoryObjectStore } from "../objects/object_store.ts";
import { type DiffPair, fileContent } from "../diff/tree_diff.ts";
import {
  grownBlankTail,
  paintWhitespace,
  parseWhitespaceRule,
  whitespaceErrors,
  type WhitespaceRule,
} from "../diff/whitespace.ts";
import { attributesOf } from "../worktree/worktree_content.ts";
import { type Context, die } from "./context.ts";

/** The rule for a path. */
export function ruleForPath(context: Context, path: ByteString): WhitespaceRule {
  const repository = context.findRepository();
  const attribute = repository === undefined
    ? undefined
    : attributesOf(repository).get(path).get("whitespace");
  if (attribute === false) {
    return parseWhitespaceRule("-blank-at-eol,-space-before-tab,-blank-at-eof");
  }
  if (attribute === true) {
    return parseWhitespaceRule("trailing-space,space-before-tab,indent-with-non-tab");
  }
  const rule = parseWhitespaceRule(
    typeof attribute === "string" ? attribute : context.config.get("core.whitespace") ?? "",
  );
  if (rule.tabInIndent && rule.indentWithNonTab) {
    const origin = attribute === undefined
      ? "core.whitespace"
      : `The whitespace attribute of ${path}`;
    die(`${origin} may have tab-in-indent or indent-with-non-tab, but not both`);
  }
  return rule;
}

/** The options of {@linkcode checkWhitespace}. */
export interface CheckOptions {
  colors?: { new: string; whitespace: string; reset: string } | undefined;
  driver?: DiffFormatOptions["driver"];
}

/** Reports the whitespace errors in added lines; "" when there are none. */
export function checkWhitespace(
  context: Context,
  pairs: readonly DiffPair[],
  options: CheckOptions,
): ByteString {
  const { new: added = "", whitespace = "", reset = "" } = options.colors ?? {};
  const repository = context.findRepository();
  const store = repository?.objects ?? new MemoryObjectStore();

  const reportOn = ({ old, new: file, new: { path } }: DiffPair): ByteString[] => {
    const content = fileContent(store, file);
    if (options.driver?.(path)?.binary ?? looksBinary(content)) return [];

    const rule = ruleForPath(context, path);
    const attributes = repository && attributesOf(repository).get(path);
    const markerSize = Number(attributes?.get("conflict-marker-size")) || DEFAULT_MARKER;
    const versions = [new Lines(fileContent(store, old)), new Lines(content)] as const;
    const lines = addedLines(...versions);

    const markers = lines.filter(({ text }) => MARKER.exec(text)?.[0].length === markerSize)
      .map(({ at }) => ({ at, finding: "leftover conflict marker" }));
    const spaces = lines.flatMap(({ at, text }) => {
      const errors = whitespaceErrors(text, rule);
      if (errors === "") return [];
      const excerpt = paintWhitespace(text, rule, { line: added, whitespace, reset });
      return { at, finding: `${errors}.\n${added}+${reset}${excerpt}` };
    });
    const tail = rule.blankAtEof ? grownBlankTail(...versions) : undefined;

    return markers.concat(spaces).sort((a, b) => a.at - b.at)
      .concat(tail === undefined ? [] : { at: tail, finding: "new blank line at EOF." })
      .map(({ at, finding }) => `${path}:${at + 1}: ${finding}\n`);
  };
  return pairs.filter((pair) => pair.status !== "U" && pair.new.mode !== 0).flatMap(reportOn).join(
    "",
  );
}

/** The lines that a change adds, without their line feeds, and their places from 0. */
function addedLines(before: Lines, after: Lines): { at: number; text: ByteString }[] {
  return compareLines(before, after, { indentHeuristic: false })
    .flatMap(({ newStart, newCount }) => Array.from({ length: newCount }, (_, at) => newStart + at))
    .map((at) => ({ at, text: after.text(at).replace(/\n$/, "") }));
}

const DEFAULT_MARKER = 7;

/** A conflict marker of any size. */
const MARKER = /^(?:<+|=+|>+|\|+)(?![^\t\r ])/;
