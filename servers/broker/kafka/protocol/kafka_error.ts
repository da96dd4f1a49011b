import { CodedError } from "../../../../_internal/coded_error.ts";
import { ERROR_TABLE, type ErrorRule } from "./error_table.ts";

export type ErrorName = keyof typeof ERROR_TABLE;

const ROWS = Object.entries(ERROR_TABLE) as [ErrorName, ErrorRule][];

/** Kafka's error codes by name. */
export const ERRORS = Object.fromEntries(
  ROWS.map(([name, { number }]) => [name, number]),
) as Readonly<Record<ErrorName, number>>;

const NAMES = new Map(ROWS.map(([name, { number }]) => [number, name]));

/** Returns the `KafkaError.code` of an error's number. */
function codeOf(number: number): string {
  const name = NAMES.get(number);
  return name === undefined || "isRare" in ERROR_TABLE[name] ? `error_${number}` : name;
}

const RULES = new Map(ROWS.map(([, rule]) => [codeOf(rule.number), rule]));

/** An error of Kafka's protocol, or a failure to reach a broker. */
export class KafkaError extends CodedError {
  /** Always `KafkaError`. */
  override readonly name = "KafkaError";
  /**
   * Kafka's name for it in lower case, such as `topic_already_exists`, or `error_N` for a rare one.
   * A broker that is down is `network_exception`, and a client that was closed is `closed`.
   */
  readonly code: string;
  /** Whether a write may have taken effect, wholly or in part. If false, it certainly has not. */
  readonly isOutcomeUnknown: boolean;

  /** Makes an error with a code. */
  constructor(
    code: string,
    message: string,
    options?: ErrorOptions & { isOutcomeUnknown?: boolean },
  ) {
    super(message, options);
    this.code = code;
    this.isOutcomeUnknown = options?.isOutcomeUnknown ?? false;
  }
}

/** Makes the error with which a broker answers. */
export function refusal(code: ErrorName, message: string = code.replaceAll("_", " ")): KafkaError {
  return new KafkaError(codeOf(ERRORS[code]), message);
}

/** Tells whether something is a `KafkaError` with one of some codes. */
export function hasCode(error: unknown, ...codes: readonly ErrorName[]): boolean {
  return error instanceof KafkaError && codes.some((name) => codeOf(ERRORS[name]) === error.code);
}

/** Returns the row of the table for a `KafkaError`. */
export function ruleOf(error: unknown): ErrorRule | undefined {
  return error instanceof KafkaError ? RULES.get(error.code) : undefined;
}

/** Returns the error of a part of a response. */
export function errorOf(
  action: string,
  { error, message }: { error: number; message?: string | null },
): KafkaError {
  const code = codeOf(error);
  const name = (NAMES.get(error) ?? code).replaceAll("_", " ");
  return new KafkaError(code, `Cannot ${action}: ${message || name}`);
}

/** Throws the error of a part of a response, if it has one. */
export function check(action: string, part: { error: number; message?: string | null }): void {
  if (part.error !== 0) throw errorOf(action, part);
}
