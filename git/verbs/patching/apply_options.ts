/**
 * The options of `git apply`, which `git am` also stores in its queue.
 *
 * @module
 */
import { MemoryObjectStore } from "../../objects/object_store.ts";
import { mergeVersions } from "../merging/merge_settings.ts";
import { type Context, Exit } from "../context.ts";
import type { Options, OptionSpecs } from "../option_parser.ts";
import type { PlanOptions } from "./plan.ts";

/** The usage of `git apply`. */
export const APPLY_USAGE = "git apply [options] [PATCH...]";
/** The options of `git apply`. */
export const APPLY_OPTIONS: OptionSpecs = [
  { names: ["3", "3way"] },
  { names: ["allow-empty"] },
  { names: ["allow-overlap"] },
  { names: ["apply"] },
  { names: ["build-fake-ancestor"], kind: "value", unread: "refused" },
  { names: ["C"], kind: "value" },
  { names: ["cached"] },
  { names: ["check"] },
  { names: ["directory"], kind: "value" },
  { names: ["exclude"], kind: "list" },
  { names: ["ignore-space-change"] },
  { names: ["ignore-whitespace"] },
  { names: ["inaccurate-eof"], unread: "refused" },
  { names: ["include"], kind: "list" },
  { names: ["index"] },
  { names: ["N", "intent-to-add"] },
  { names: ["no-add"], unread: "refused" },
  { names: ["numstat"] },
  { names: ["p"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["recount"] },
  { names: ["reject"] },
  { names: ["R", "reverse"] },
  { names: ["stat"] },
  { names: ["summary"] },
  { names: ["unidiff-zero"] },
  { names: ["unsafe-paths"], unread: "refused" },
  { names: ["v", "verbose"], kind: "count" },
  { names: ["whitespace"], kind: "value" },
  { names: ["z"] },
];

/** Returns the value of `--whitespace` or `apply.whitespace`, with `fix` for `strip`. */
export function whitespaceAction(context: Context, o: Options): string {
  const action = o.text("whitespace") ?? context.config.get("apply.whitespace") ?? "warn";
  if (/^(error|error-all|fix|nowarn|strip|warn)$/.test(action)) {
    return action.replace("strip", "fix");
  }
  throw new Exit(
    o.given("whitespace") ? 129 : 128,
    `error: Unknown action '${action}' for --whitespace; use nowarn, warn, fix, error or error-all\n`,
  );
}

/** Returns the options that decide whether a patch fits. */
export function planOptions(context: Context, o: Options): PlanOptions {
  return {
    objects: context.findRepository()?.objects ?? new MemoryObjectStore(),
    matching: {
      ...(o.text("C") !== undefined && { context: Number(o.text("C")) }),
      ignoreSpace: o.toggle("ignore-whitespace") ?? o.toggle("ignore-space-change") ??
        context.config.get("apply.ignorewhitespace") === "change",
      unidiffZero: o.flag("unidiff-zero"),
      anchored: true,
    },
    allowsOverlap: o.flag("allow-overlap"),
    allowsRejects: o.flag("reject"),
    merging: o.flag("3way") ? (versions) => mergeVersions(context, versions) : undefined,
  };
}
