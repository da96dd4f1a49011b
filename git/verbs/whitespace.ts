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
import { attributesOf } from "../worktree_content.ts";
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
  let out = "";
  const colors = options.colors ?? { new: "", whitespace: "", reset: "" };
  const paint = { line: colors.new, whitespace: colors.whitespace, reset: colors.reset };
  const repository = context.findRepository();
  const store = repository?.objects ?? new MemoryObjectStore();
  for (const pair of pairs) {
    const { path } = pair.new;
    if (pair.status === "U" || pair.new.mode === 0) continue;
    const before = fileContent(store, pair.old), after = fileContent(store, pair.new);
    if (options.driver?.(path)?.binary ?? looksBinary(after)) continue;
    const rule = ruleForPath(context, path);
    const size = repository === undefined
      ? DEFAULT_MARKER
      : Number(attributesOf(repository).get(path).get("conflict-marker-size")) || DEFAULT_MARKER;
    const [oldLines, lines] = [new Lines(before), new Lines(after)];
    for (const change of compareLines(oldLines, lines, { indentHeuristic: false })) {
      for (let i = change.newStart; i < change.newStart + change.newCount; i++) {
        const line = lines.text(i).replace(/\n$/, "");
        if (MARKER.exec(line)?.[0].length === size) {
          out += `${path}:${i + 1}: leftover conflict marker\n`;
        }
        const found = whitespaceErrors(line, rule);
        if (found === "") continue;
        out += `${path}:${i + 1}: ${found}.\n${colors.new}+${colors.reset}${
          paintWhitespace(line, rule, paint)
        }\n`;
      }
    }
    const blank = rule.blankAtEof ? grownBlankTail(oldLines, lines) : undefined;
    if (blank !== undefined) out += `${path}:${blank + 1}: new blank line at EOF.\n`;
  }
  return out;
}

const DEFAULT_MARKER = 7;

/** A conflict marker of any size. */
const MARKER = /^(?:<+|=+|>+|\|+)(?![^\t\r ])/;
