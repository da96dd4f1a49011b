/** The classes of the runtime, and of clients of databases and other servers. */
const NAMES =
  /^(?:Reference|Aggregate|Abort|Timeout|Kv|Git|Remote|Reply|Tls|Connect|Corruption|Write)Error$|^NotCapable$|Database|Postgres|Sql|SQL|Redis|Mongo|Prisma|Drizzle|Sequelize|Kafka|Axios|Fetch|HttpClient|Rpc|Grpc|Connection|Network|Socket/;

/** An `errno` name, a SQLSTATE, or a code of SQLite, MySQL or undici. */
const CODES = /^(?:E(?!RR)[A-Z]{2,}$|\d[\dA-Z]{4}$|(?:ERR_)?SQLITE_|ER_|UND_ERR_)/;

/** The codes and addresses that the system and drivers put into plain errors. */
const MESSAGES = [
  /\bE(?:CONN[A-Z]+|ADDR[A-Z]+|AI_[A-Z]+|(?:HOST|NET)UNREACH|NOTFOUND|TIMEDOUT|PIPE)\b/,
  /\bE(?:NOENT|ACCES|PERM|MFILE|NOSPC|IO)\b|\(os error \d+\)/,
  /^fetch failed|error sending request (?:for url|from) /,
  // A URL with a password.
  /:\/\/[^\s/:@]*:[^\s/@]+@/,
];

/** The phrases of drivers. A method may well use these for its caller, but a check of a value does not. */
const PHRASES = [
  /\bconnection (?:is |was )?(?:refused|reset|terminated|closed|ended|lost|timed out)/i,
  /fetch failed|error sending request|socket hang up|authentication failed for|database is locked/i,
];

const MAX_CAUSES = 8;

/** Whether a message has a code or an address of the system or of a driver. */
export function hasInternalWording(message: string): boolean {
  return MESSAGES.some((pattern) => pattern.test(message));
}

/**
 * Tells whether a check of a client's input threw because something behind it failed, such as a
 * database, rather than to refuse the input. The message of such an error is not for the client.
 */
export function isInternalFailure(thrown: unknown): boolean {
  let error = thrown;
  for (let depth = 0; error instanceof Error && depth < MAX_CAUSES; depth++) {
    // The verdict of a schema library, which may quote the input.
    if ("issues" in error) return false;
    const { name, message, code } = error as Error & { code?: unknown };
    if ("errno" in error || "syscall" in error || NAMES.test(name)) return true;
    if (typeof code === "string" && CODES.test(code)) return true;
    if (hasInternalWording(message) || PHRASES.some((words) => words.test(message))) return true;
    error = error.cause;
  }
  return false;
}
