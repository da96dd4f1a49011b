/**
 * The stored outcome of a command with an id. It is one of these lists, in the `structured` encoding:
 *
 *     [digest, "result", value]
 *     [digest, "thrown", value]               for a thrown value that is not an `Error`
 *     [digest, "error", name, message, code]
 *
 * An error's stack is left out, since it differs between members.
 */
import { codecs } from "../../kv/mod.ts";
import { RaftError } from "../errors.ts";
import type { CommandOutcome } from "./types.ts";

/** Keeps an error's record far below the limit of a batch. */
const MAX_ERROR_LENGTH = 2 ** 20;
const UNREADABLE = "apply() threw a value that cannot be stored";

/** Returns undefined if `run` throws, as any look at a thrown value may, through a getter or a proxy. */
function attempt<Value>(run: () => Value): Value | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}

function encodeThrown(digest: number, thrown: unknown): Uint8Array {
  const whole = attempt(() =>
    thrown instanceof Error ? undefined : codecs.structured.encode([digest, "thrown", thrown])
  );
  if (whole !== undefined && whole.length <= MAX_ERROR_LENGTH) return whole;

  const field = (key: string) => attempt(() => (thrown as Record<string, unknown>)[key]);
  const text = (value: unknown) =>
    typeof value === "string" ? value.slice(0, MAX_ERROR_LENGTH) : undefined;
  const code = field("code");
  return codecs.structured.encode([
    digest,
    "error",
    text(field("name")) ?? "Error",
    text(field("message")) ?? UNREADABLE,
    typeof code === "number" || typeof code === "bigint" ? code : text(code),
  ]);
}

/** Throws for a result that cannot be stored, but never for what a command has thrown. */
export function encodeOutcome(digest: number, outcome: CommandOutcome<unknown>): Uint8Array {
  if (!outcome.ok) return encodeThrown(digest, outcome.error);
  return codecs.structured.encode([digest, "result", outcome.result]);
}

/** Returns the outcome of a command whose id has a stored outcome. */
export function repeatOutcome<Result>(digest: number, stored: Uint8Array): CommandOutcome<Result> {
  let record;
  try {
    record = codecs.structured.decode(stored);
  } catch (error) {
    // V8 writes deeper values than it reads. A repetition writes nothing, so the member may go on.
    return { ok: false, error };
  }

  const [firstDigest, kind, ...parts] = record;
  if (firstDigest !== digest) {
    const reason = "The id was used for a different command: give each command its own id";
    return { ok: false, error: new RaftError("invalid_argument", reason) };
  }
  if (kind === "result") return { ok: true, result: parts[0] };
  if (kind === "thrown") return { ok: false, error: parts[0] };

  const [name, message, code] = parts;
  const error = Object.assign(new Error(message), code === undefined ? {} : { code });
  Object.defineProperty(error, "name", { value: name, writable: true, configurable: true });
  return { ok: false, error };
}
