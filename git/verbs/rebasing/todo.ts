/**
 * The syntax of a rebase's todo list: git-rebase(1), "Interactive mode" and "Rebasing merges".
 *
 * @module
 */
import { type ByteString, trimSpace } from "../../_bytes.ts";
import { GitError } from "../../errors.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import type { Context } from "../context.ts";
import { commentCharacter } from "../message.ts";

const GAP = "[ \\t]+";
const FLAG = `${GAP}(?<flag>-[cC])`;
const COMMIT = `${GAP}(?<commit>[^ \\t]+)`;
const TEXT = `${GAP}(?<text>.+)`;
const SUBJECT = `(?:${TEXT})?`;

function form(spellings: string, operands = ""): RegExp {
  return new RegExp(`^(?:${spellings})${operands}$`, "s");
}

const GRAMMAR = {
  break: form("break|b"),
  drop: form("drop|d", COMMIT + SUBJECT),
  edit: form("edit|e", COMMIT + SUBJECT),
  exec: form("exec|x", TEXT),
  fixup: form("fixup|f", `(?:${FLAG})?${COMMIT}${SUBJECT}`),
  label: form("label|l", TEXT),
  merge: form("merge|m", `(?:${FLAG}${COMMIT})?${TEXT}`),
  noop: form("noop"),
  pick: form("pick|p", COMMIT + SUBJECT),
  reset: form("reset|t", TEXT),
  reword: form("reword|r", COMMIT + SUBJECT),
  squash: form("squash|s", COMMIT + SUBJECT),
  "update-ref": form("update-ref|u", TEXT),
};
const VERBS = Object.keys(GRAMMAR) as Step["verb"][];

/** A line of the todo list. */
export interface Step {
  readonly verb: keyof typeof GRAMMAR;
  /** The commit, for those that name one. */
  readonly id?: ObjectId | undefined;
  /** The rest of the line: a command, a label, or the subject. */
  readonly text: ByteString;
  /** `-c` or `-C`. */
  readonly flag?: string | undefined;
  /** Set where a blank line comes first: the comment that the editor shows after it, if any. */
  readonly heading?: ByteString | undefined;
}

/** Whether a step puts its commit into the one before it. */
export function folds(step: Step | undefined): boolean {
  return step?.verb === "squash" || step?.verb === "fixup";
}

/** Whether a step does nothing. */
export function isIdle({ verb }: Step): boolean {
  return verb === "noop" || verb === "drop";
}

/** Whether the first step that does anything is a `squash` or a `fixup`. */
export function startsWithFold(steps: readonly Step[]): boolean {
  return folds(steps.find((step) => !isIdle(step)));
}

function parseLine(context: Context, line: ByteString, number: number): Step {
  const verb = VERBS.find((verb) => GRAMMAR[verb].test(line));
  if (verb === undefined) throw new GitError("invalid", `Line ${number} is not a step: ${line}`);

  const { flag, commit, text = "" } = GRAMMAR[verb].exec(line)!.groups ?? {};
  const id = commit && context.tryCommit(commit);
  if (commit && !id) {
    throw new GitError("invalid", `Cannot find the commit '${commit}' of line ${number}: ${line}`);
  }
  return { verb, flag, id, text };
}

/** Parses a list. Throws a `GitError` that names the first line with a mistake. */
export function parseSteps(context: Context, list: ByteString): Step[] {
  const comment = commentCharacter(context);
  const lines = list.split("\n").map((line, at) => ({ text: trimSpace(line), number: at + 1 }))
    .filter(({ text }) => !text.startsWith(comment));

  return lines.flatMap(({ text, number }, at) => {
    const heading = lines[at - 1]?.text === "" ? "" : undefined;
    return text === "" ? [] : { ...parseLine(context, text, number), heading };
  });
}

/** Returns the line of a step. */
export function formatStep({ verb, flag, id, text }: Step): ByteString {
  return `${[verb, flag, id, text].filter(Boolean).join(" ")}\n`;
}

/** Returns steps as the lists on disk have them. */
export function formatSteps(steps: readonly Step[]): ByteString {
  return steps.map((step) => (step.heading === undefined ? "" : "\n") + formatStep(step)).join("");
}
