/** Lines as programs hand them to `write()`. */
import {
  checkOptions,
  checkValue,
  type CustomRule,
  describeValue,
} from "../../_internal/options.ts";
import { RULES } from "./_rules.ts";
import { LogsError } from "./errors.ts";
import { parseTime } from "./parse_time.ts";
import type { NewLogLine } from "./protocol.ts";
import type { Refusal } from "./storage/admission.ts";

export const STRING_RECORD: CustomRule = {
  expected: "a plain object of strings",
  test: (value) =>
    Object.prototype.toString.call(value) === "[object Object]" &&
    Object.values(value as object).every((item) => typeof item === "string"),
};
const LINE_RULES = { line: "string", time: RULES.filter.from, metadata: STRING_RECORD } as const;
const LINE_POLICY = {
  required: ["line"],
  aliases: { timeMs: "time", timestamp: "time", message: "line", fields: "metadata" },
};
const MAX_REASONS = 10;

/** Checks the arguments of `write()`, and gives each line its time. */
export function checkNewLines(
  labels: Readonly<Record<string, string>>,
  lines: readonly (string | NewLogLine)[],
  nowMs: number,
): { timeMs: number; line: string; metadata?: Readonly<Record<string, string>> | undefined }[] {
  checkValue("write()", "labels", labels, STRING_RECORD);
  return Array.from(checkValue("write()", "lines", lines, "array"), (given) => {
    if (typeof given === "string") return { timeMs: Math.floor(nowMs), line: given };
    if (typeof given !== "object" || given === null) {
      throw new TypeError(
        `Cannot use write(): a line must be a string or an object, not ${describeValue(given)}`,
      );
    }
    const { line, time = nowMs, metadata } = checkOptions(
      "a line of write()",
      given,
      LINE_RULES,
      LINE_POLICY,
    );
    return { timeMs: parseTime(time, { nowMs }), line, metadata };
  });
}

/** The error for a batch of which some lines were refused and the others stored. */
export function refusalError(refusals: readonly Refusal[], total: number): LogsError {
  const count = refusals.reduce((sum, { entries }) => sum + entries.length, 0);
  const reasons = refusals.slice(0, MAX_REASONS).map(({ reason }) => reason);
  return new LogsError(
    "bad_data",
    `${reasons.join("\n")}\ntotal ignored: ${count} out of ${total}`,
  );
}
