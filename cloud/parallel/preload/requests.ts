/**
 * Tells from the bytes that a client sends what it does with a server's data. Whatever is not understood
 * counts as a write, or as hidden.
 */
import { Buffer } from "node:buffer";
import type { Use } from "./run_folder.ts";
import { usesOfSql } from "./sql_use.ts";

/** A part of a client's stream. It may be longer than the bytes that have arrived. */
interface Message {
  readonly length: number;
  readonly uses: readonly Use[];
}

/** Reads the message at the start of some bytes, or returns `undefined` if it needs more of them. */
type Protocol = (bytes: Buffer) => Message | undefined;

/** The most that is kept of a message whose meaning is not clear yet. */
const MAX_PENDING_BYTES = 65_536;

const REDIS_COMMANDS: readonly [Use, RegExp][] = [
  ["none", /^(?:auth|client|cluster|command|config|echo|hello|info|ping|quit|script|select|time)$/],
  ["none", /^(?:discard|exec|multi|readonly|reset|shutdown|(?:un)?watch|[ps]?unsubscribe)$/],
  ["clean", /^(?:del|flushall|flushdb|unlink)$/],
  ["list", /^(?:keys|scan)$/],
  ["wait", /^(?:[ps]?subscribe|b[lrz]m?pop\w*|blmove|xread(?:group)?|monitor)$/],
  [
    "read",
    /^(?:h?m?get|hgetall|h?exists|dbsize|p?ttl|type|[hlx]len|[lxz]range|[sz]card|smembers)$/,
  ],
];

/** By the numbers of a method's class and of the method. */
const AMQP_METHODS: Readonly<Record<string, Use>> = {
  "40.20": "clean", // exchange.delete
  "50.10": "list", // queue.declare, which counts the messages
  "50.30": "clean", // queue.purge
  "50.40": "clean", // queue.delete
  "60.20": "wait", // basic.consume
  "60.40": "write", // basic.publish
  "60.70": "write", // basic.get
};
const AMQP = { greetingBytes: 8, headBytes: 7, methodBytes: 4, methodType: 1 } as const;

const POSTGRES = { headBytes: 5, version: 3, requestVersion: 1234 } as const;

/** A longer record has more than a `PING`, a `QUIT` or the end of the connection. */
const TLS = { handshakeType: 0x16, headBytes: 5, maxIdleBytes: 31 } as const;

const HTTP_REQUEST = /^(?<method>[A-Z]+) (?<target>\S+) HTTP\/1/;

function useOfRedis(command: string): Use {
  const name = command.toLowerCase();
  return REDIS_COMMANDS.find(([, names]) => names.test(name))?.[0] ?? "write";
}

function redis(): Protocol {
  let isNameNext = false;
  return (bytes) => {
    const start = bytes.indexOf("\n") + 1;
    if (start === 0) return undefined;

    const line = bytes.toString("latin1", 0, start).trim();
    if (!line.startsWith("$")) {
      isNameNext = line.startsWith("*");
      const isInline = line !== "" && !isNameNext;
      return { length: start, uses: isInline ? [useOfRedis(line.split(" ")[0]!)] : [] };
    }

    const end = start + Number(line.slice(1));
    if (isNameNext && bytes.length < end) return undefined;
    const uses = isNameNext ? [useOfRedis(bytes.toString("latin1", start, end))] : [];
    isNameNext = false;
    return { length: end + "\r\n".length, uses };
  };
}

function postgres(): Protocol {
  const prepared = new Map<string, Use[]>();
  let current: Protocol = beforeStart;

  function beforeStart(bytes: Buffer): Message | undefined {
    if (bytes[0] === TLS.handshakeType) return (current = tls)(bytes);
    if (bytes.length < 8) return undefined;

    const isStart = bytes.readUInt16BE(4) === POSTGRES.version;
    if (isStart) current = afterStart;
    return { length: bytes.readUInt32BE(0), uses: isStart ? [] : ["encrypt"] };
  }

  function afterStart(bytes: Buffer): Message | undefined {
    if (bytes.length < POSTGRES.headBytes) return undefined;
    const type = String.fromCharCode(bytes[0]!);
    const length = 1 + bytes.readUInt32BE(1);
    if (!"QPB".includes(type)) return { length, uses: type === "F" ? ["write"] : [] };
    if (length > MAX_PENDING_BYTES) {
      if (type === "P") prepared.clear();
      return { length, uses: ["write"] };
    }
    if (bytes.length < length) return undefined;

    const [first = "", second = ""] = bytes.toString("latin1", POSTGRES.headBytes, length)
      .split("\0", 2);
    if (type === "Q") return { length, uses: usesOfSql(first) };
    if (type === "B") return { length, uses: prepared.get(second) ?? ["write"] };
    prepared.set(first, usesOfSql(second));
    return { length, uses: [] };
  }

  return (bytes) => current(bytes);
}

function amqp(bytes: Buffer): Message | undefined {
  const { greetingBytes, headBytes, methodBytes, methodType } = AMQP;
  if (bytes.toString("latin1", 0, 4) === "AMQP") return { length: greetingBytes, uses: [] };

  const isMethod = bytes[0] === methodType;
  if (bytes.length < headBytes + (isMethod ? methodBytes : 0)) return undefined;
  const method = isMethod &&
    `${bytes.readUInt16BE(headBytes)}.${bytes.readUInt16BE(headBytes + 2)}`;
  const use = method && AMQP_METHODS[method];
  return { length: headBytes + bytes.readUInt32BE(3) + 1, uses: use ? [use] : [] };
}

function tls(bytes: Buffer): Message | undefined {
  if (bytes.length < TLS.headBytes) return undefined;
  const size = bytes.readUInt16BE(3);
  return { length: TLS.headBytes + size, uses: size > TLS.maxIdleBytes ? ["hidden"] : [] };
}

/** A client waits for each response, so a request begins with the bytes of one read. */
function http(bytes: Buffer): Message {
  const { method, target = "" } = HTTP_REQUEST.exec(bytes.toString("latin1", 0, 8_192))?.groups ??
    {};
  const message = (...uses: Use[]) => ({ length: bytes.length, uses });
  if (method === undefined) return message();
  if (method === "DELETE" || /[?&]delete\b|\/_delete_by_query/.test(target)) {
    return message("clean");
  }
  if (method !== "GET" && method !== "HEAD") return message("write");
  return message(/[?&]list-type=/.test(target) ? "list" : "read");
}

/** The client of Kafka or gRPC may get data at any time. */
function unknown(bytes: Buffer): Message {
  return { length: bytes.length, uses: ["hidden"] };
}

function protocolOf(first: Buffer): Protocol {
  const text = first.toString("latin1", 0, 8_192);
  if (text.startsWith("AMQP")) return amqp;
  if (text.startsWith("PRI * HTTP/2")) return unknown;
  if (HTTP_REQUEST.test(text)) return http;
  if (/^[*A-Za-z]/.test(text)) return redis();
  if (first[0] === TLS.handshakeType) return tls;

  // Kafka's first request also begins with a length, and then with the number of its type.
  const version = first.length < 8 ? undefined : first.readUInt16BE(4);
  const isPostgres = version === POSTGRES.requestVersion ||
    (version === POSTGRES.version && text.includes("user\0"));
  return isPostgres ? postgres() : unknown;
}

/** The requests of one connection. */
export class Requests {
  #protocol: Protocol | undefined;
  #pending = Buffer.alloc(0);
  /** The rest of a message that has been read. */
  #skippedBytes = 0;

  /** Takes the next bytes, and returns the uses of the requests that they make known. */
  take(chunk: Uint8Array): Use[] {
    const skipped = Math.min(this.#skippedBytes, chunk.length);
    this.#skippedBytes -= skipped;
    let bytes = Buffer.concat([this.#pending, chunk.subarray(skipped)]);

    const uses = new Set<Use>();
    while (bytes.length > 0) {
      const message = (this.#protocol ??= protocolOf(bytes))(bytes);
      if (message === undefined && bytes.length <= MAX_PENDING_BYTES) break;
      if (message === undefined || !(message.length > 0)) {
        this.#protocol = unknown;
        continue;
      }

      for (const use of message.uses) uses.add(use);
      this.#skippedBytes = Math.max(0, message.length - bytes.length);
      bytes = bytes.subarray(message.length);
    }
    this.#pending = bytes;
    return [...uses].filter((use) => use !== "none");
  }
}
