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

/** An assertion, or a row in a table of expected results. */
export interface AssertionCorrection extends Place {
  /** The text that expects the wrong result. */
  was: string;
  /** The text that expects our exact result. */
  now: string;
}

export type Correction = StepCorrection | AssertionCorrection;

const ASSERTION = /\bassert\w*\(/g;
/** Code with which a correction could keep the rest of a test from running. */
const SKIPPING = /\bDeno\.test\b|\b(?:return|continue|break|ignore)\b|(?<!:)\/\/|\/\*/;

function refuse({ file, line }: Place, problem: string): never {
  throw new Error(`Cannot correct ${file}:${line}: ${problem}`);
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

  const [before, after] = [was, now].map((code) => code.match(ASSERTION)?.length ?? 0);
  if (before! > 1) refuse(correction, "an entry is for a single assertion");
  if (after !== before || now.trim() === "" || now === was) {
    refuse(correction, "the entry must state the new result");
  }
  if (SKIPPING.test(was) || SKIPPING.test(now)) refuse(correction, "the whole test must run");

  return [...lines.slice(0, line - 1), rest.replace(was, () => now)].join("\n");
}

/**
 * Returns the text of a released file with its corrections.
 *
 * @throws {Error} If an entry does not match the file, or excuses more than one step or assertion.
 */
export function correct(text: string, corrections: readonly Correction[]): string {
  // From the end, since a correction moves the lines below it.
  for (const correction of corrections.toSorted((a, b) => b.line - a.line)) {
    text = "step" in correction
      ? correctStep(text, correction)
      : correctAssertion(text, correction);
  }
  return text;
}
