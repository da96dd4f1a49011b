/** The policy of a browser's form (S3 API Reference, "POST Policy"). */
import { Buffer } from "node:buffer";
import { S3Error } from "./s3_error.ts";

/** The fields that no condition needs to name. */
const EXEMPT =
  /^(?:awsaccesskeyid|signature|x-amz-signature|policy|bucket|x-ignore-.*|x-amz-checksum-.*)$/;
const EXPIRATION = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z$/;

/** The sizes that a policy allows, in bytes. */
export interface SizeRange {
  readonly minBytes: number;
  readonly maxBytes: number;
}

export const ANY_SIZE: SizeRange = { minBytes: 0, maxBytes: Infinity };

function invalid(reason: string): S3Error {
  return new S3Error("InvalidPolicyDocument", `Invalid Policy: ${reason}.`);
}

function denied(reason: string): S3Error {
  return new S3Error("AccessDenied", `Invalid according to Policy: ${reason}`);
}

/** Returns the conditions, with each `{"name": "value"}` as `["eq", "$name", "value"]`. */
function readConditions(encoded: string, nowMs: number): unknown[][] {
  let policy: { expiration?: unknown; conditions?: unknown } | null;
  try {
    // Beyond JSON, a policy may escape a dollar sign.
    const text = Buffer.from(encoded, "base64").toString();
    policy = JSON.parse(text.replace(/\\[^]/g, (escape) => escape === "\\$" ? "$" : escape));
  } catch {
    throw invalid("it is not JSON in Base64");
  }

  const { expiration, conditions } = policy ?? {};
  const isDated = typeof expiration === "string" && EXPIRATION.test(expiration);
  const expiresMs = isDated ? Date.parse(expiration) : NaN;
  if (Number.isNaN(expiresMs)) throw invalid("expiration must be a time in ISO 8601, in UTC");
  if (!Array.isArray(conditions)) throw invalid("conditions must be a list");
  if (nowMs > expiresMs) throw denied("Policy expired.");

  return conditions.map((condition) => {
    if (Array.isArray(condition)) return condition;
    const [entry, ...others] = Object.entries(typeof condition === "object" && condition || {});
    if (entry === undefined || others.length > 0) throw invalid("a condition must name one field");
    return ["eq", `$${entry[0]}`, entry[1]];
  });
}

function readSize(value: unknown): number {
  if (/^\d{1,15}$/.test(String(value))) return Number(value);
  throw invalid("content-length-range needs two sizes");
}

/** Checks a condition on a field, and returns the field's name. */
function checkField(condition: unknown[], fields: ReadonlyMap<string, string>): string {
  const [operator, variable, expected] = condition.map(String) as [string, string, string];
  const isExact = operator?.toLowerCase() === "eq";
  if (condition.length !== 3 || (!isExact && operator.toLowerCase() !== "starts-with")) {
    throw invalid(`${JSON.stringify(condition)} is not a condition`);
  }

  const name = variable.slice(1).toLowerCase();
  const value = fields.get(name) ?? "";
  // A browser takes the last type of a list.
  const items = name === "content-type" ? value.split(/, */) : [value];
  const holds = isExact ? value === expected : items.every((item) => item.startsWith(expected));
  if (holds && variable.startsWith("$")) return name;
  throw denied(`Policy Condition failed: ${JSON.stringify(condition)}`);
}

/**
 * Checks the fields of a form, by names in lower case, against its policy.
 *
 * @returns The sizes that its file may have.
 * @throws {S3Error} `InvalidPolicyDocument` or `AccessDenied`.
 */
export function checkPostPolicy(fields: ReadonlyMap<string, string>, nowMs: number): SizeRange {
  const named = new Set<string>();
  let { minBytes, maxBytes } = ANY_SIZE;

  for (const condition of readConditions(fields.get("policy")!, nowMs)) {
    if (String(condition[0]).toLowerCase() === "content-length-range") {
      minBytes = Math.max(minBytes, readSize(condition[1]));
      maxBytes = Math.min(maxBytes, readSize(condition[2]));
    } else {
      named.add(checkField(condition, fields));
    }
  }

  const extra = [...fields.keys()].filter((name) => !named.has(name) && !EXEMPT.test(name));
  if (!named.has("bucket")) extra.push("bucket");
  if (extra.length > 0) throw denied(`Extra input fields: ${extra.join(", ")}`);
  return { minBytes, maxBytes };
}
