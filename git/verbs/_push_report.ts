/**
 * The lines and hints that report a push.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { prettyRef } from "../refs/refspec.ts";
import type { Context } from "./context.ts";
import { isSettled, type PushRef } from "./pushing/review.ts";
import { kindOf } from "./fetching/ref_changes.ts";

/** The flag of a ref in the report (git-push, "Output"). */
function flagOf(ref: PushRef, zero: ByteString): "!" | "=" | "+" | "-" | "*" | " " {
  if (ref.refusal) return "!";
  if (ref.discards) return "+";
  if (![ref.oldId, ref.newId].includes(zero)) return isSettled(ref) ? "=" : " ";
  return ref.source === undefined ? "-" : "*";
}

/** The line that reports one ref. */
export function statusLine(context: Context, ref: PushRef, porcelain: boolean): ByteString {
  const { name, source, refusal } = ref;
  const range = (dots: string) => context.abbrev(ref.oldId) + dots + context.abbrev(ref.newId);
  const flag = flagOf(ref, context.repo.algorithm.zero);
  const [summary, note = ""] = {
    " ": () => [range("..")],
    "!": () => [`[${refusal!.summary ?? "rejected"}]`, ` (${refusal!.reason})`],
    "*": () => [`[new ${kindOf(name).replace("ref", "reference")}]`],
    "+": () => [range("..."), " (forced update)"],
    "-": () => ["[deleted]"],
    "=": () => ["[up to date]"],
  }[flag]();

  const route = [source, name].filter((end) => end !== undefined).map(prettyRef).join(" -> ");
  const width = 2 * context.abbrevLength + "...".length;
  return porcelain
    ? `${flag}\t${source ?? ""}:${name}\t${summary}${note}\n`
    : ` ${flag} ${summary!.padEnd(width)} ${route}${note}\n`;
}

/** Prints the hints of all refusals, each line once. */
export function advise(context: Context, refs: readonly PushRef[]): void {
  const isOn = (name: string) => context.config.bool(`advice.${name.toLowerCase()}`, true);
  const lines = refs.map(({ refusal }) => refusal?.hint)
    .flatMap((hint) =>
      hint && isOn(hint[0]) && isOn("pushUpdateRejected") ? hint[1].split("\n") : []
    );

  for (const line of new Set(lines)) context.err(`hint: ${line}\n`);
}
