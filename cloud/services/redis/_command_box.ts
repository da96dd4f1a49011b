/** The commands that a user types on the Redis page: in the tab's session, or alone in a connection. */
import { RespErrorReply, RespProtocolError, type RespValue } from "../../../servers/redis/mod.ts";
import { splitArguments, utf8ByteString } from "../../../servers/redis/internal.ts";
import type { TabSession } from "../../console/tab_sessions.ts";
import { decode, formatReply, MAX_SHOWN_CHARACTERS } from "./_reply.ts";
import { type RedisAddress, RedisSession } from "./_session.ts";
import { HIDDEN_PASSWORD } from "../../console/hide_passwords.ts";

const MAX_INPUT = 10_000;
const MAX_SUGGESTIONS = 50;

const ENDED = "The session has ended. The next command begins a new one.";
/** Commands that end the server, or after which a command no longer has exactly one reply. */
const NEVER_SENT =
  /^(?:shutdown|monitor|[ps]?(?:un)?subscribe|p?sync|replconf|client (?:reply|tracking)|script debug)$/;
/** Commands that would keep a page without a session waiting. */
const BLOCKING = /^(?:b[lrz]\w+|wait|waitaof)$/;
/** Commands that only change or use the state of a connection, which without a session ends with the request. */
const OF_CONNECTION: ReadonlySet<string> = new Set([
  "asking",
  "auth",
  "client caching",
  "client capa",
  "client no-evict",
  "client no-touch",
  "client setinfo",
  "client setname",
  "discard",
  "exec",
  "multi",
  "readonly",
  "readwrite",
  "reset",
  "watch",
]);
/** Commands whose reply is a text of several lines: redis-cli shows them as they are. */
const TEXTS = /^(?:info|lolwut|client (?:list|info)|(?:memory|latency) doctor)$/i;

export async function select(session: RedisSession, db: string): Promise<void> {
  if (db === "0") return;
  const [reply] = await session.ask([["SELECT", utf8ByteString(db)]]);
  if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
}

/** Returns why the page does not send a command, if it does not. */
function refusalOf(text: string, args: readonly string[], hasSession: boolean): string | undefined {
  // Line breaks count as spaces, so a second command would become the arguments of the first.
  const [firstLine, ...rest] = text.trim().split(/[\r\n]/);
  if (rest.length > 0 && splitArguments(utf8ByteString(firstLine!)) !== null) {
    return "Run one command at a time, on one line";
  }

  const words = args.map((word) => word.toLowerCase());
  const [name = "", subcommand] = words;
  const options = words.slice(name === "xreadgroup" ? 4 : 1, words.indexOf("streams"));
  const blocks = BLOCKING.test(name) || (name.startsWith("xread") && options.includes("block"));
  if (
    NEVER_SENT.test(name) || NEVER_SENT.test(`${name} ${subcommand}`) || (blocks && !hasSession)
  ) {
    return "This command waits, or ends the server: use redis-cli";
  }
  if (hasSession) return undefined;

  const changesConnection = OF_CONNECTION.has(name) || OF_CONNECTION.has(`${name} ${subcommand}`) ||
    (name === "hello" && subcommand !== undefined);
  return changesConnection
    ? "Not sent: each command here has a connection of its own, and runs at once. Use redis-cli"
    : undefined;
}

/** Hides the passwords in a reply of CONFIG GET, since the console may have no login. */
function withoutPasswords(reply: RespValue, name?: RespValue): RespValue {
  if (Array.isArray(reply)) return reply.map((item, i) => withoutPasswords(item, reply[i - 1]));
  if (reply instanceof Map) {
    return new Map(Array.from(reply, ([key, value]) => [key, withoutPasswords(value, key)]));
  }
  const isPassword = typeof name === "string" && /^(?:requirepass|masterauth)$/i.test(name);
  return isPassword && reply ? HIDDEN_PASSWORD : reply;
}

export async function runCommand(
  session: RedisSession,
  line: string,
  hasSession = false,
): Promise<string> {
  const args = splitArguments(utf8ByteString(line));
  if (args === null || args.length === 0) return "(error) The quotes do not balance";
  const refusal = refusalOf(line, args, hasSession);
  if (refusal !== undefined) return `(error) ${refusal}`;

  try {
    const reply = await session.run(args);
    const isText = typeof reply === "string" &&
      (TEXTS.test(args[0]!) || TEXTS.test(args.slice(0, 2).join(" ")));
    return isText
      ? decode(reply).replaceAll("\r\n", "\n").slice(0, MAX_SHOWN_CHARACTERS)
      : formatReply(/^(?:config|exec)$/i.test(args[0]!) ? withoutPasswords(reply) : reply);
  } catch (error) {
    if (!(error instanceof RespProtocolError)) throw error;
    // The rest of the reply would be taken for the next one.
    session[Symbol.dispose]();
    return "(error) The reply is longer than a mebibyte: use redis-cli";
  }
}

/** Suggests commands for the first word, and for a later one the keys that a short scan finds. */
export async function complete(session: RedisSession, text: string): Promise<object> {
  const typed = /[\w:.-]*$/.exec(text.slice(-MAX_INPUT))![0];
  const from = text.length - typed.length;
  if (typed === "") return { from, suggestions: [] };
  const kind = text.slice(0, from).trim() === "" ? "command" : "key";
  const found = kind === "command"
    ? await session.run(["COMMAND", "LIST", "FILTERBY", "PATTERN", `${typed}*`])
    : (await session.run(["SCAN", "0", "MATCH", `${typed}*`, "COUNT", "1000"]) as unknown[])[1];
  const suggestions = (found as string[])
    .map((name) => ({ name: kind === "command" ? name.toUpperCase() : name, kind }))
    .filter(({ name }) => name !== typed && /^[\w:.-]+$/.test(name))
    .sort((a, b) => a.name < b.name ? -1 : 1);
  return { from, suggestions: suggestions.slice(0, MAX_SUGGESTIONS) };
}

/** The connection of a tab. The server is asked for its state, so that no command can mislead the prompt. */
export class CommandSession implements TabSession {
  transaction: TabSession["transaction"] = "idle";
  prompt: string;
  readonly #address: RedisAddress;
  readonly #session: RedisSession;
  readonly #id: string;

  private constructor(address: RedisAddress, session: RedisSession, id: string, db: string) {
    this.prompt = `db${db}>`;
    this.#address = address;
    this.#session = session;
    this.#id = id;
  }

  static async open(address: RedisAddress, db: string): Promise<CommandSession> {
    const session = await RedisSession.forUser(address, Infinity);
    try {
      await select(session, db);
      const [id] = await session.ask([["CLIENT", "ID"]]);
      return new CommandSession(address, session, String(id), db);
    } catch (error) {
      session[Symbol.dispose]();
      throw error;
    }
  }

  get isClosed(): boolean {
    return this.#session.isClosed;
  }

  /** Returns the reply as redis-cli shows it. */
  async run(line: string): Promise<{ reply: string }> {
    try {
      const reply = await runCommand(this.#session, line, true);
      const state = String(await this.#askAside("LIST", "ID", this.#id));
      const db = /\bdb=(?<db>\d+)/.exec(state)?.groups?.["db"];
      if (db === undefined || this.isClosed) {
        this.close();
        return { reply: `${reply}\n${ENDED}` };
      }
      this.transaction = /\bmulti=\d/.test(state) ? "open" : "idle";
      this.prompt = `db${db}${this.transaction === "open" ? "(TX)" : ""}>`;
      return { reply };
    } catch (error) {
      this.close();
      return { reply: `(error) ${(error as Error).message}\n${ENDED}` };
    }
  }

  async #askAside(...words: string[]): Promise<unknown> {
    using aside = await RedisSession.to(this.#address);
    return (await aside.ask([["CLIENT", ...words]]))[0];
  }

  async cancel(): Promise<void> {
    await this.#askAside("UNBLOCK", this.#id, "ERROR");
  }

  close(): void {
    this.#session[Symbol.dispose]();
  }
}
