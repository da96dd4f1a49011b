/**
 * The format of recorded cases, in files named `*.cases`.
 *
 * ```text
 * # Recorded from Redis 7.2.4.          The first line. Or "# Not recorded: " and where the answers come from.
 *
 * == strings                            A case, which gets a new system. One ending in "(soak)" runs only there.
 * # A comment.
 * set k v => "OK"                       A step, and the incumbent's answer. Without an arrow, that is empty.
 * object encoding k => "embstr"
 *   differs: We have one encoding. => "raw"          A known difference: its reason, and our answer.
 * select 1
 *   | union select 2                    A further line of the input.
 *   => 1                                The lines of an answer.
 *   => 2
 *   in 18: => 3                         The answer in a variant of the system, where it is another.
 *   differs: The reason.                It belongs to the answer above it.
 *   => 4
 * ```
 *
 * @module
 */

/** The incumbent's answer to a step, and ours if that is known to be another. */
export interface Expectation {
  answer: string;
  difference?: { reason: string; ours: string };
}

export interface Step {
  /** The comments and empty lines above it. */
  readonly notes: string[];
  readonly input: string;
  /** Its line in the file, from 1. */
  readonly line: number;
  /** By the name of the variant. {@linkcode USUAL} is always there. */
  readonly expectations: Map<string, Expectation>;
}

export interface Case {
  readonly notes: string[];
  readonly title: string;
  readonly steps: Step[];
}

export interface CaseFile {
  /** The first line. */
  readonly header: string;
  readonly isRecorded: boolean;
  readonly cases: Case[];
}

/** The name of the variant that has none. */
export const USUAL = "";

const HEADER = /^# (?:Recorded from|(?<isUnrecorded>Not recorded:)) \S/;
const TITLE = "== ";
const ARROW = " => ";
const MORE_INPUT = /^ {2}\|(?: (?<text>.*))?$/s;
const ANSWER_LINE = /^ {2}=>(?: (?<text>.*))?$/s;
const VARIANT = /^ {2}in (?<name>[^:]+):(?: => (?<text>.*))?$/s;
const DIFFERENCE = /^ {2}differs:(?<reason>.*?)(?: => (?<text>.*))?$/s;
/** An input's first line may not be taken for something else. */
const INPUT_START = /^(?!#|== )\S/;

/** An answer that is being read. */
interface Block {
  /** The variant that it starts, or else the reason of the difference that it is. */
  readonly variant?: string;
  readonly reason?: string;
  readonly lines: string[];
}

function linesOf(text: string | undefined): string[] {
  return text === undefined ? [] : [text];
}

/** Reads a step from its first line and the indented ones below. */
function parseStep([first, ...rest]: string[], line: number, notes: string[]): Step {
  const input = [first!];
  const blocks: Block[] = [{ variant: USUAL, lines: [] }];
  for (const [index, text] of rest.entries()) {
    let groups: Record<string, string | undefined> | undefined;
    if ((groups = MORE_INPUT.exec(text)?.groups)) {
      input.push(groups["text"] ?? "");
    } else if ((groups = ANSWER_LINE.exec(text)?.groups)) {
      blocks.at(-1)!.lines.push(groups["text"] ?? "");
    } else if ((groups = VARIANT.exec(text)?.groups)) {
      blocks.push({ variant: groups["name"]!, lines: linesOf(groups["text"]) });
    } else if ((groups = DIFFERENCE.exec(text)?.groups)) {
      blocks.push({ reason: groups["reason"]!.trim(), lines: linesOf(groups["text"]) });
    } else {
      throw new SyntaxError(`line ${line + index + 1} is not a part of a step: ${text}`);
    }
  }

  // An input that has an arrow of its own has its answer on further lines.
  const arrowAt = first!.indexOf(ARROW);
  if (input.length === 1 && blocks[0]!.lines.length === 0 && arrowAt >= 0) {
    input[0] = first!.slice(0, arrowAt);
    blocks[0]!.lines.push(first!.slice(arrowAt + ARROW.length));
  }

  const expectations = new Map<string, Expectation>();
  let latest!: Expectation;
  for (const { variant, reason, lines } of blocks) {
    if (variant !== undefined) expectations.set(variant, latest = { answer: lines.join("\n") });
    else latest.difference = { reason: reason!, ours: lines.join("\n") };
  }
  return { notes, input: input.join("\n"), line, expectations };
}

/** @throws {SyntaxError} For a line that the format does not have. */
export function parseCaseFile(text: string): CaseFile {
  const lines = text.replace(/\r?\n$/, "").split(/\r?\n/);
  const header = lines[0]!;
  const origin = HEADER.exec(header);
  if (origin === null) {
    throw new SyntaxError('line 1 must begin with "# Recorded from" or "# Not recorded:"');
  }

  const cases: Case[] = [];
  let notes: string[] = [];
  for (let at = 1; at < lines.length;) {
    const start = at++;
    const line = lines[start]!;
    if (line === "" || line.startsWith("#")) {
      notes.push(line);
      continue;
    }

    if (line.startsWith(TITLE)) {
      cases.push({ notes, title: line.slice(TITLE.length), steps: [] });
    } else if (cases.length > 0 && INPUT_START.test(line)) {
      while (lines[at]?.startsWith("  ")) at++;
      cases.at(-1)!.steps.push(parseStep(lines.slice(start, at), start + 1, notes));
    } else {
      throw new SyntaxError(`line ${start + 1} is not a step of a case: ${line}`);
    }
    notes = [];
  }
  return { header, isRecorded: origin.groups!["isUnrecorded"] === undefined, cases };
}

function indented(mark: string, text: string): string {
  return text === "" ? `  ${mark}` : `  ${mark} ${text}`;
}

/** Returns a head with its answer: on one line where that reads back the same. */
function withAnswer(head: string[], answer: string): string[] {
  const isPlain = head.length === 1 && !`${head[0]} `.includes(ARROW);
  if (isPlain && answer === "") return head;
  if (isPlain && !answer.includes("\n")) return [head[0] + ARROW + answer];
  return [...head, ...answer.split("\n").map((line) => indented("=>", line))];
}

function formatStep({ notes, input, expectations }: Step): string[] {
  const [first, ...more] = input.split("\n");
  if (!INPUT_START.test(first!)) throw new SyntaxError(`A step cannot begin with "${first}"`);
  const inputLines = [first!, ...more.map((line) => indented("|", line))];

  const lines = [...notes];
  for (const [variant, { answer, difference }] of expectations) {
    lines.push(...withAnswer(variant === USUAL ? inputLines : [`  in ${variant}:`], answer));
    if (difference === undefined) continue;
    if (difference.reason.includes(ARROW)) throw new SyntaxError("A reason cannot have an arrow");
    lines.push(...withAnswer([indented("differs:", difference.reason)], difference.ours));
  }
  return lines;
}

export function formatCaseFile({ header, cases }: CaseFile): string {
  const lines = cases.flatMap(({ notes, title, steps }) => [
    ...notes,
    TITLE + title,
    ...steps.flatMap(formatStep),
  ]);
  return `${[header, ...lines].join("\n")}\n`;
}
