/** `redis-cli` and `valkey-cli`. Commands and replies are byte strings. */
import { Buffer } from "node:buffer";
import type { DialTls } from "../../../_internal/net/dial.ts";
import { sleep } from "../../../_internal/time.ts";
import { REDIS_VERSION } from "../../../servers/redis/internal.ts";
import {
  encodeRequest,
  ReplyParser,
  RespErrorReply,
  RespProtocolError,
  type RespValue,
} from "../../../servers/redis/mod.ts";
import { splitArguments } from "../../../servers/redis/internal.ts";
import { connect, type Process, type Program, type Socket } from "../_process.ts";
import { encode } from "../_text.ts";
import { readClientTls } from "../_tls.ts";
import { Failure } from "../errors.ts";
import { readRedisOptions, type RedisOptions } from "./options.ts";
import { formatCsv, formatForTerminal, formatRaw } from "./reply_format.ts";

const DEFAULT_PORT = 6379;
const READ_BYTES = 65_536;
const MAX_REDIRECTS = 16;
const AUTH_WARNING =
  "Warning: Using a password as an argument shows it to other users of this machine. Set " +
  "REDISCLI_AUTH instead.\n";
/** The commands whose reply is a report, which is printed as it is. */
const REPORT =
  /^(?:info|lolwut|client (?:list|info)|cluster (?:nodes|info)|memory (?:doctor|malloc-stats)|latency (?:graph|doctor))(?: |$)/;
const ENDLESS = /^(?:[ps]?subscribe|monitor)(?: |$)/;
const REDIRECT = /^(?<kind>MOVED|ASK) (?<slot>\d+) (?<host>.*):(?<port>\d+)$/;

/** A message for standard error, which redis-cli prints without its own name. */
class CliError extends Error {}

function bytesOf(data: string | Uint8Array): string {
  return Buffer.from(typeof data === "string" ? encode(data) : data).toString("latin1");
}

class RedisCli implements Disposable {
  readonly #process: Process;
  readonly #given: RedisOptions["given"];
  readonly #buffer = new Uint8Array(READ_BYTES);
  #address: { host: string; port: number };
  #database: number;
  #socket: Socket | undefined;
  #parser = new ReplyParser({ statuses: true });
  #isInTransaction = false;

  constructor(process: Process, given: RedisOptions["given"]) {
    this.#process = process;
    this.#given = given;
    this.#address = { host: given["-h"] ?? "127.0.0.1", port: Number(given["-p"] ?? DEFAULT_PORT) };
    this.#database = parseInt(given["-n"] ?? "") || 0;
  }

  [Symbol.dispose](): void {
    this.#socket?.close();
    this.#socket = undefined;
  }

  get #place(): string {
    return this.#given["-s"] ?? `${this.#address.host}:${this.#address.port}`;
  }

  get #isForTerminal(): boolean {
    if ("--raw" in this.#given || "--csv" in this.#given) return false;
    return "--no-raw" in this.#given || this.#process.stdout.isTerminal;
  }

  /** Runs a command as often as `-r` says. */
  async repeat(command: readonly string[], times = Number(this.#given["-r"] ?? 1)): Promise<void> {
    const { signal } = this.#process;
    for (let done = 0; done < times || times < 0; done++) {
      await this.#run(command);
      if (this.#given["-i"]) await sleep(Number(this.#given["-i"]) * 1000, { signal });
      signal.throwIfAborted();
    }
  }

  /** Runs the commands on standard input. */
  async readCommands(): Promise<void> {
    const { stdin, stdout, stderr } = this.#process;
    const report = (error: unknown) => {
      if (!(error instanceof CliError) || "-e" in this.#given && this.#socket) throw error;
      return stderr.write(`${error.message}\n`);
    };
    await this.#connect().catch(report);
    for (;;) {
      if (stdin.isTerminal) await stdout.write(this.#prompt());
      const line = await stdin.readLine();
      if (line === undefined) return;
      const words = splitArguments(bytesOf(line));
      if (words === null) await stdout.write("Invalid argument(s)\n");
      if (!words?.length) continue;
      if (/^(?:quit|exit)$/i.test(words[0]!)) return;
      const times = words.length > 1 && /^\d+$/.test(words[0]!) ? Number(words.shift()) : 1;
      await this.repeat(words, times).catch(report);
    }
  }

  async scan(): Promise<void> {
    const { "--pattern": pattern, "--count": count = "10" } = this.#given;
    const filter = pattern === undefined ? [] : ["MATCH", bytesOf(pattern)];
    let cursor = "0";
    do {
      const reply = await this.#call(["SCAN", cursor, ...filter, "COUNT", count]);
      if (reply instanceof RespErrorReply) throw new CliError(`SCAN error: ${reply.message}`);
      const [next, keys] = reply as [string, string[]];
      for (const key of keys) await this.#print(key);
      cursor = next;
    } while (cursor !== "0");
  }

  /** Sends standard input as it is. Returns the exit code. */
  async pipe(): Promise<number> {
    const { stdin, stdout, stderr } = this.#process;
    const socket = await this.#connect();
    const marker = crypto.randomUUID();
    const send = async () => {
      for (let chunk; (chunk = await stdin.read());) await socket.write(chunk);
      await socket.write(Buffer.concat([encode("\r\n"), encodeRequest(["ECHO", marker])]));
      await stdout.write("Everything is sent; waiting for the replies.\n");
    };
    const counts = { errors: 0, replies: 0 };
    const receive = async () => {
      for (let reply; (reply = await this.#receive()) !== marker; counts.replies++) {
        if (!(reply instanceof RespErrorReply)) continue;
        await stderr.write(Buffer.from(`${reply.message}\n`, "latin1"));
        // The marker would be refused too, and so never come back.
        if (reply.code === "NOAUTH") {
          throw new CliError(`errors: 1, replies: ${counts.replies + 1}`);
        }
        counts.errors++;
      }
    };
    await Promise.all([send(), receive()]);
    await stdout.write("All replies are in.\n");
    await stdout.write(`errors: ${counts.errors}, replies: ${counts.replies}\n`);
    return Number(counts.errors > 0);
  }

  #prompt(): string {
    if (this.#socket === undefined) return "not connected> ";
    const database = this.#database === 0 ? "" : `[${this.#database}]`;
    return `${this.#place}${database}${this.#isInTransaction ? "(TX)" : ""}> `;
  }

  /** redis-cli checks the server's chain, but not its name. */
  async #readTls(): Promise<DialTls> {
    const { "--cacert": authority, "--cert": certificate, "--key": key } = this.#given;
    return {
      ...await readClientTls(this.#process, { authority, certificate, key }),
      serverName: this.#given["--sni"],
      verify: "--insecure" in this.#given ? "none" : "chain",
    };
  }

  async #connect(): Promise<Socket> {
    if (this.#socket) return this.#socket;
    const { guest, env, name, signal, stderr } = this.#process;
    const { host, port } = this.#address;
    const endpoint = "-s" in this.#given
      ? guest.resolve(undefined, undefined)
      : guest.resolve(host, port);
    const tls = "--tls" in this.#given ? await this.#readTls() : undefined;
    const socket = this.#socket = await connect(endpoint, signal, tls);
    if (socket === undefined) {
      const server = name === "valkey-cli" ? "Valkey" : "Redis";
      const reason = endpoint && tls ? "SSL_connect failed" : "Connection refused";
      throw new CliError(`Could not connect to ${server} at ${this.#place}: ${reason}`);
    }
    this.#parser = new ReplyParser({ statuses: true });

    const prepare = async (what: string, command: string[]) => {
      const reply = await this.#call(command);
      if (reply instanceof RespErrorReply) await stderr.write(`${what} failed: ${reply.message}\n`);
      return !(reply instanceof RespErrorReply);
    };
    const { "--user": user, "-a": password = env.VALKEYCLI_AUTH ?? env.REDISCLI_AUTH } =
      this.#given;
    const login = [user, password].filter((word) => word !== undefined).map(bytesOf);
    if (password !== undefined && !await prepare("AUTH", ["AUTH", ...login])) return socket;
    const database = String(this.#database);
    if (database !== "0" && !await prepare(`SELECT ${database}`, ["SELECT", database])) {
      return socket;
    }
    if ("-3" in this.#given) await prepare("HELLO 3", ["HELLO", "3"]);
    return socket;
  }

  async #receive(): Promise<RespValue> {
    for (;;) {
      const reply = this.#parser.next();
      if (reply !== undefined) return reply;
      const count = await this.#socket?.read(this.#buffer);
      if (!count) {
        this[Symbol.dispose]();
        throw new CliError("Error: Server closed the connection");
      }
      this.#parser.feed(this.#buffer.subarray(0, count));
    }
  }

  async #call(command: readonly string[]): Promise<RespValue> {
    await (await this.#connect()).write(encodeRequest(command));
    return await this.#receive();
  }

  /** With `-c`, follows a cluster's redirections. */
  async #route(command: readonly string[]): Promise<RespValue> {
    let reply = await this.#call(command);
    for (let hops = 0; "-c" in this.#given && hops < MAX_REDIRECTS; hops++) {
      const target = reply instanceof RespErrorReply && REDIRECT.exec(reply.message)?.groups;
      if (!target) break;
      this[Symbol.dispose]();
      this.#address = { host: target.host || this.#address.host, port: Number(target.port) };
      if (target.kind === "ASK") await this.#call(["ASKING"]);
      reply = await this.#call(command);
    }
    return reply;
  }

  async #run(command: readonly string[]): Promise<void> {
    const name = command.slice(0, 2).join(" ").toLowerCase();
    await this.#connect();
    const reply = await this.#route(command).catch((error) => {
      if (!(error instanceof CliError && /^shutdown\b/.test(name))) throw error;
    });
    if (reply === undefined) return;

    const isError = reply instanceof RespErrorReply;
    if (isError && "-e" in this.#given) throw new CliError(reply.message);
    if (REPORT.test(name) && !isError) return await this.#write(formatRaw(reply, "\n"));
    await this.#print(reply);
    if (/^(?:exec|discard)$/.test(name)) this.#isInTransaction = false;
    if (isError) return;

    if (name === "multi") this.#isInTransaction = true;
    if (name.startsWith("select ")) this.#database = Number(command[1]);
    while (ENDLESS.test(name)) await this.#print(await this.#receive());
  }

  #print(reply: RespValue): Promise<void> {
    if ("--csv" in this.#given) return this.#write(`${formatCsv(reply)}\n`);
    if (this.#isForTerminal) return this.#write(`${formatForTerminal(reply)}\n`);
    const { "-d": delimiter = "\n", "-D": end = "\n" } = this.#given;
    return this.#write(formatRaw(reply, bytesOf(delimiter)) + bytesOf(end));
  }

  #write(bytes: string): Promise<void> {
    return this.#process.stdout.write(Buffer.from(bytes, "latin1"));
  }
}

/** Returns the command of `--eval FILE KEY… , ARGUMENT…`. */
function evalCommand(script: Uint8Array, words: readonly string[]): string[] {
  const comma = words.indexOf(",");
  const keyCount = comma < 0 ? words.length : comma;
  return ["EVAL", bytesOf(script), String(keyCount), ...words.filter((_, at) => at !== comma)];
}

export const redisCli: Program = async (process) => {
  const { given, command } = readRedisOptions(process);
  if ("-v" in given || "--version" in given) {
    return await process.stdout.write(`${process.name} ${REDIS_VERSION}\n`);
  }

  if ("-a" in given && !("--no-auth-warning" in given)) await process.stderr.write(AUTH_WARNING);
  const words = command.map(bytesOf);
  const script = given["--eval"];

  using cli = new RedisCli(process, given);
  try {
    if ("--pipe" in given) return await cli.pipe();
    if ("--scan" in given) return await cli.scan();
    if (script !== undefined) {
      return await cli.repeat(evalCommand(process.files.read(script), words));
    }
    if (words.length === 0) return await cli.readCommands();
    if ("-x" in given) words.push(bytesOf(await process.stdin.readAll()));
    return await cli.repeat(words);
  } catch (error) {
    if (error instanceof RespProtocolError) throw new Failure(`Protocol error: ${error.message}`);
    if (!(error instanceof CliError)) throw error;
    await process.stderr.write(Buffer.from(`${error.message}\n`, "latin1"));
    return 1;
  }
};
