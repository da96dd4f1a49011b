/**
 * The stored outcome of a command with an id. It is one of these lists, in the `structured` encoding:
 *
 *     [digest, "result", value]
 *     [digest, "thrown", value]               for a thrown value that is not an `Error`
 *     [digest, "error", name, message, code]
 *     [digest, "error", name, message, code, fields, class names]   from format 4 on
 *
 * An error's stack is left out, since it differs between members.
 */
import { codecs } from "../../kv/mod.ts";
import { RpcError } from "../../rpc/core/internal.ts";
import { RaftError } from "../errors.ts";
import type { CommandOutcome, ErrorClass } from "./types.ts";

/** Keeps an error's record far below the limit of a batch. */
const MAX_ERROR_LENGTH = 2 ** 20;
const UNREADABLE = "apply() threw a value that cannot be stored";
/** A proxy can make up prototypes without end. */
const MAX_CLASSES = 16;
const KNOWN_CLASSES: readonly ErrorClass[] = [
  Error,
  RangeError,
  ReferenceError,
  SyntaxError,
  TypeError,
  URIError,
  RaftError,
  RpcError,
];

/** Returns undefined if `run` throws, as any look at a thrown value may, through a getter or a proxy. */
function attempt<Value>(run: () => Value): Value | undefined {
  try {
    return run();
  } catch {
    return undefined;
  }
}

/** Returns the fields that can be stored, and the names of the value's classes, its own first. */
function describeThrown(thrown: object): [Record<string, unknown>, string[]] {
  const fields: [string, unknown][] = [];
  let roomBytes = MAX_ERROR_LENGTH;
  for (const key of Object.keys(thrown).filter((key) => key !== "stack")) {
    const field = attempt((): [string, unknown] => [key, Reflect.get(thrown, key)]);
    const sizeBytes = field && attempt(() => codecs.structured.encode(field).length);
    if (sizeBytes === undefined || sizeBytes > roomBytes) continue;
    roomBytes -= sizeBytes;
    fields.push(field!);
  }

  const names: string[] = [];
  let prototype = Object.getPrototypeOf(thrown);
  while (prototype !== null && names.length < MAX_CLASSES) {
    names.push(String(prototype.constructor?.name));
    prototype = Object.getPrototypeOf(prototype);
  }
  return [Object.fromEntries(fields), names];
}

function encodeThrown(digest: number, thrown: unknown, keepsFields: boolean): Uint8Array {
  const whole = attempt(() =>
    thrown instanceof Error ? undefined : codecs.structured.encode([digest, "thrown", thrown])
  );
  if (whole !== undefined && whole.length <= MAX_ERROR_LENGTH) return whole;

  const field = (key: string) => attempt(() => (thrown as Record<string, unknown>)[key]);
  const text = (value: unknown) =>
    typeof value === "string" ? value.slice(0, MAX_ERROR_LENGTH) : undefined;
  const code = field("code");
  const parts = [
    digest,
    "error",
    text(field("name")) ?? "Error",
    text(field("message")) ?? UNREADABLE,
    typeof code === "number" || typeof code === "bigint" ? code : text(code),
  ];
  const encodeAll = () => codecs.structured.encode([...parts, ...describeThrown(thrown as object)]);
  return (keepsFields ? attempt(encodeAll) : undefined) ?? codecs.structured.encode(parts);
}

/** Throws for a result that cannot be stored, but never for what a command has thrown. */
export function encodeOutcome(
  digest: number,
  outcome: CommandOutcome<unknown>,
  { keepsFields }: { keepsFields: boolean },
): Uint8Array {
  if (!outcome.ok) return encodeThrown(digest, outcome.error, keepsFields);
  return codecs.structured.encode([digest, "result", outcome.result]);
}

/** Returns the outcome of a command whose id has a stored outcome. */
export function repeatOutcome<Result>(
  digest: number,
  stored: Uint8Array,
  errorClasses: readonly ErrorClass[],
): CommandOutcome<Result> {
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

  const [name, message, code, fields, classNames = []] = parts;
  const error = Object.assign(new Error(message), code === undefined ? {} : { code });
  Object.defineProperties(error, Object.getOwnPropertyDescriptors(fields ?? {}));
  const classes = [...errorClasses, ...KNOWN_CLASSES];
  const [nearest = Error] = (classNames as string[])
    .flatMap((className) => classes.filter((known) => known.name === className));
  Object.setPrototypeOf(error, nearest.prototype);
  Object.defineProperty(error, "name", { value: name, writable: true, configurable: true });
  return { ok: false, error };
}
