/** A client of KV Connect for tests, which sends whatever it is told to. Keys and values are text. */
import { Buffer } from "node:buffer";
import http from "node:http";
import https from "node:https";
import { ProtobufReader } from "../bytes/protobuf_reader.ts";
import { ProtobufWriter } from "../bytes/protobuf_writer.ts";
import { sleep, systemClock } from "../time.ts";
import type { ServerSubject } from "./server_subject.ts";

export const TOKEN = "test-token";

/** A message by its field numbers. An array is a repeated field. */
export interface Message {
  [field: number]: Field | Field[] | undefined;
}
type Field = number | string | Uint8Array | Message;

export function encodeMessage(message: Message): Uint8Array<ArrayBuffer> {
  const out = new ProtobufWriter(64);
  for (const [number, values] of Object.entries(message)) {
    for (const value of [values ?? []].flat() as Field[]) {
      if (typeof value === "number") out.uint64Field(+number, BigInt(value));
      else if (typeof value === "string") out.bytesField(+number, new TextEncoder().encode(value));
      else out.bytesField(+number, value instanceof Uint8Array ? value : encodeMessage(value));
    }
  }
  return out.copy();
}

/** Returns the length-delimited fields at the end of a path of field numbers. */
export function fieldsAt(message: Uint8Array, ...[first, ...rest]: number[]): Uint8Array[] {
  if (first === undefined) return [message];
  const reader = new ProtobufReader(message, 0, (_, reason) => new Error(reason));
  const found: Uint8Array[] = [];
  while (reader.pos < reader.end) {
    const tag = reader.tag();
    if (tag === (first << 3 | 2)) found.push(...fieldsAt(reader.bytes(), ...rest));
    else reader.skip(tag);
  }
  return found;
}

export function setMutation(key: string, value: string, expiresAt?: number): Message {
  return { 1: key, 2: { 1: value, 2: 3 }, 3: 1, 4: expiresAt };
}

export class ConnectClient implements AsyncDisposable {
  /** The versionstamp of the last `put()`. */
  lastVersionstamp = 0n;
  readonly #url: string;
  readonly #agent: http.Agent;
  readonly #token: string;

  /** An empty token sends none. */
  constructor(url: string, ca?: string, token: string = TOKEN) {
    this.#url = url;
    this.#token = token;
    this.#agent = ca === undefined ? new http.Agent({ keepAlive: true }) : new https.Agent({ ca });
  }

  /** Resolves when the response begins. */
  open(
    path: string,
    body: Message | string | Uint8Array,
    more: Record<string, string> = {},
  ): Promise<http.IncomingMessage> {
    const headers = { ...this.#token && { authorization: `Bearer ${this.#token}` }, ...more };
    const { request } = this.#url.startsWith("https:") ? https : http;
    return new Promise((resolve, reject) => {
      request(this.#url + path, { method: "POST", headers, agent: this.#agent }, resolve)
        .on("error", reject)
        .end(typeof body === "string" || body instanceof Uint8Array ? body : encodeMessage(body));
    });
  }

  async post(...request: Parameters<ConnectClient["open"]>): Promise<Response> {
    const response = await this.open(...request);
    return new Response(new Blob(await Array.fromAsync(response)), {
      status: response.statusCode!,
    });
  }

  /** Yields the values in each frame, `-` for a missing one. */
  async *watch(...keys: string[]): AsyncGenerator<string> {
    let bytes = Buffer.alloc(0);
    for await (
      const chunk of await this.open("/data/watch", { 1: keys.map((key) => ({ 1: key })) })
    ) {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 4 && bytes.length >= 4 + bytes.readUInt32LE()) {
        const frame = bytes.subarray(4, 4 + bytes.readUInt32LE());
        bytes = bytes.subarray(4 + frame.length);
        const shown = fieldsAt(frame, 2).map((key, at) =>
          key.length > 0 && `${keys[at]}=${fieldsAt(key, 2, 2)[0] ?? "-"}`
        );
        if (frame.length > 0) yield shown.filter(Boolean).join(" ");
      }
    }
  }

  /** Returns the response's message, or throws its status and text. */
  async call(operation: string, request: Message): Promise<Uint8Array> {
    const response = await this.post(`/data/${operation}`, request);
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return new Uint8Array(await response.arrayBuffer());
  }

  async put(key: string, value: string, expiresAt?: number): Promise<Uint8Array> {
    const response = await this.call("atomic_write", { 2: setMutation(key, value, expiresAt) });
    const [stamp] = fieldsAt(response, 2);
    if (stamp?.length) this.lastVersionstamp = BigInt(`0x${Buffer.from(stamp).toString("hex")}`);
    return response;
  }

  async getBytes(key: string): Promise<Uint8Array | undefined> {
    return fieldsAt(
      await this.call("snapshot_read", { 1: { 1: key, 2: `${key}\0`, 3: 1 } }),
      1,
      1,
      2,
    )[0];
  }

  async get(key: string): Promise<string | undefined> {
    const value = await this.getBytes(key);
    return value && new TextDecoder().decode(value);
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    return sleep(0);
  }
}

/** The part of the contract's subject that all servers of KV Connect share. */
export const connectSubject: Omit<ServerSubject, "name" | "start" | "startOnFolder"> = {
  connect: (url, ca) => new ConnectClient(url, ca),
  smallLimits: { valueBytes: 2_000, writeBytes: 4_000 },
  async provokeLog({ url }) {
    await using client = new ConnectClient(url);
    await (await client.post("/", "", { authorization: "Bearer wrong" })).text();
  },
  forgery: { path: "/data/atomic_write", body: encodeMessage({ 2: setMutation("forged", "1") }) },
  async waitOnServer({ url }) {
    await using client = new ConnectClient(url);
    await client.put("brief", "1", systemClock.now() + 50);
    while (await client.get("brief") !== undefined) await sleep(10);
  },
  notApplicable: {
    "stale socket": "it has no Unix socket",
    "digits": "values are opaque bytes",
    "failing callbacks": "its only callback is `log`",
    "slow reader": "connections belong to the HTTP servers, which have contracts of their own",
  },
};
