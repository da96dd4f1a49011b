/**
 * Puts a corrected result in the place of a wrong one, in one step of a released test. The whole test
 * then runs, and must pass.
 */
import { formatCaseFile, parseCaseFile, USUAL } from "../../_internal/testing/case_file.ts";

interface Place {
  file: string;
  /** The line of the release's file on which the step or the assertion begins, from 1. */
  line: number;
  /** Why the release's result was wrong. */
  reason: string;
}

/** A step of a recorded case. */
export interface StepCorrection extends Place {
  /** The first line of the step's input. */
  step: string;
  /** Our exact answer, unless that is now the incumbent's. */
  ours?: string;
}

/** An assertion, or a part of one. */
export interface AssertionCorrection extends Place {
  /** The text that expects the wrong result. */
  was: string;
  /** The text that expects our exact result. */
  now: string;
}

/** A row in a table of cases that cannot express the new result. It becomes a test of its own. */
export interface RowCorrection extends Place {
  /** The whole line. */
  row: string;
  /** An assertion of our exact result for the row's input. */
  now: string;
}

export type Correction = StepCorrection | AssertionCorrection | RowCorrection;

const ASSERTION = /\bassert\w*\(/g;
/** Code with which a correction could keep the rest of a test from running. */
const SKIPPING = /\bDeno\.test\b|\b(?:return|continue|break|ignore)\b|(?<!:)\/\/|\/\*/;

function refuse({ file, line }: Place, problem: string): never {
  throw new Error(`Cannot correct ${file}:${line}: ${problem}`);
}

function countAssertions(code: string): number {
  return code.match(ASSERTION)?.length ?? 0;
}

function correctStep(text: string, correction: StepCorrection): string {
  const file = parseCaseFile(text);
  const step = file.cases.flatMap(({ steps }) => steps)
    .find(({ line }) => line === correction.line);
  if (step?.input.split("\n")[0] !== correction.step) refuse(correction, "that step is not there");

  const expectation = step.expectations.get(USUAL)!;
  const { ours, reason } = correction;
  const { answer, difference } = expectation;
  if ((ours ?? answer) === (difference?.ours ?? answer)) {
    refuse(correction, "the answer is the same");
  }

  if (ours === undefined) delete expectation.difference;
  else expectation.difference = { reason, ours };
  return formatCaseFile(file);
}

function correctAssertion(text: string, correction: AssertionCorrection): string {
  const { line, was, now } = correction;
  const lines = text.split("\n");
  const rest = lines.slice(line - 1).join("\n");
  const at = rest.indexOf(was);
  if (at < 0 || at >= (lines[line - 1]?.length ?? 0)) refuse(correction, "that text is not there");

  if (countAssertions(was) > 1) refuse(correction, "an entry is for a single assertion");
  if (countAssertions(now) !== countAssertions(was) || now.trim() === "" || now === was) {
    refuse(correction, "the entry must state the new result");
  }
  if (SKIPPING.test(was) || SKIPPING.test(now)) refuse(correction, "the whole test must run");

  return [...lines.slice(0, line - 1), rest.replace(was, () => now)].join("\n");
}

function correctRow(text: string, correction: RowCorrection): string {
  const { line, row, now } = correction;
  const lines = text.split("\n");
  if (lines[line - 1]?.trim() !== row) refuse(correction, "that row is not there");
  if (!row.endsWith(",")) refuse(correction, "that line is not a row");
  if (countAssertions(now) !== 1) refuse(correction, "the entry must state the new result");
  if (SKIPPING.test(now)) refuse(correction, "the whole test must run");

  const test = `Deno.test("the corrected row at line ${line}", async () => { ${now}; });\n`;
  return lines.toSpliced(line - 1, 1).join("\n") + test;
}

/**
 * Returns the text of a released file with its corrections.
 *
 * @throws {Error} If an entry does not match the file, or excuses more than one step or assertion.
 */
export function correct(text: string, corrections: readonly Correction[]): string {
  // From the end, since a correction moves the lines below it.
  for (const correction of corrections.toSorted((a, b) => b.line - a.line)) {
    if ("step" in correction) text = correctStep(text, correction);
    else if ("row" in correction) text = correctRow(text, correction);
    else text = correctAssertion(text, correction);
  }
  return text;
}
