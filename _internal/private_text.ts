/** Tells the errors whose text is for a server's operator from those that a method throws on purpose. */
import { CodedError, type ErrorKind } from "./coded_error.ts";
import { hasInternalWording } from "./is_internal_failure.ts";

/**
 * The classes of the runtime and of drivers. The list is narrower than that of
 * `isInternalFailure()`, since a method's own `ConnectionLimitError` must reach its caller.
 */
const NAMES =
  /^(?:NotCapable|(?:Reference|Assertion|DataClone|Database|Git|Reply|Axios|QueryFailed|JsonSyntax)Error)$|^(?:Postgres|Sqlite|SQLite|Redis|Mongo|Prisma|Drizzle|Sequelize|Kafka)/;
/** The codes of imports, SQLite, MySQL, undici, and this package's Redis client and store. */
const CODES = /^(?:(?:ERR_)?(?:MODULE_NOT_FOUND|SQLITE_)|ER_|UND_ERR_|ERR_REDIS_|KV_)/;
/** A store names its files in these errors. */
const KINDS: readonly ErrorKind[] = ["corrupt", "disk_full"];

/** Programs throw these classes too, so only the engine's words tell a bug. */
const BUG_NAMES = ["TypeError", "SyntaxError"];
const BUG_MESSAGES = [
  /^Cannot (?:read|set) (?:propert|private)|^Cannot (?:destructure|assign to read only) property/,
  /^Cannot use 'in' operator|^Converting circular structure|^Invalid URL: '/,
  / is not (?:a function|a constructor|(?:async )?iterable)/,
  / is not valid JSON$| JSON at position \d/,
];
/** Or the first frame of its stack does, which is in the runtime or in a built-in function. */
const FIRST_FRAME = /^ {4}at .*/m;
const RUNTIME_FRAME = /[ (](?:ext|node):|\(<anonymous>\)$/;

function isBug(error: Error): boolean {
  if (!BUG_NAMES.includes(error.name)) return false;
  return BUG_MESSAGES.some((words) => words.test(error.message)) ||
    RUNTIME_FRAME.test(FIRST_FRAME.exec(String(error.stack))?.[0] ?? "");
}

/** Whether an error is one of the system, a driver or a bug. Its causes do not count. */
export function hasPrivateText(error: unknown): boolean {
  const { name, message, code, errno, syscall, issues, expose, stderr, cmd } = Object(error);
  // The verdict of a schema may quote the input.
  if (typeof message !== "string" || issues !== undefined) return false;
  if (name === "RpcError" && (error as Error).cause === undefined) return false;

  if (errno !== undefined || syscall !== undefined || NAMES.test(String(name))) return true;
  if (typeof code === "string" && CODES.test(code)) return true;
  if (error instanceof CodedError && KINDS.includes(error.kind)) return true;
  // An HTTP error that its server would hide, or the failure of a child process.
  if (expose === false || stderr !== undefined || cmd !== undefined || isBug(error as Error)) {
    return true;
  }
  // The `pg` driver calls its errors "error".
  return name === "error" && "severity" in (error as object) || hasInternalWording(message);
}
