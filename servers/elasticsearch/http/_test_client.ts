/** A small client for tests, of a handler or of a URL. */
import { assert } from "@std/assert";
import { serve } from "../../../web/server/mod.ts";
import { createHandler, type SearchHandler } from "./handler.ts";
import type { SearchHandlerOptions } from "./options.ts";

// deno-lint-ignore no-explicit-any
type Any = any;
type Send = (request: Request) => Promise<Response>;

export class Client {
  readonly #send: Send;
  readonly #url: string;

  constructor(target: Send | string) {
    this.#send = typeof target === "string" ? fetch : target;
    this.#url = typeof target === "string" ? target : "http://localhost";
  }

  /** Sends `METHOD /path`. An array becomes a line of JSON for each item. */
  request(line: string, body: unknown, headers = {}): Promise<Response> {
    const [method, path] = line.split(" ") as [string, string];
    const text = Array.isArray(body)
      ? body.map((item) => `${JSON.stringify(item)}\n`).join("")
      : typeof body === "string" || body instanceof Uint8Array
      ? body
      : JSON.stringify(body);
    return this.#send.call(
      undefined,
      new Request(this.#url + path, {
        method,
        body: text as BodyInit,
        headers: { "content-type": "application/json", ...headers },
      }),
    );
  }

  /** Returns a response as it is, with the digits of its numbers. */
  async text(line: string, body?: unknown): Promise<string> {
    return await (await this.request(line, body)).text();
  }

  async send(line: string, body?: unknown, headers = {}): Promise<{ status: number; body: Any }> {
    const response = await this.request(line, body, headers);
    const reply = await response.text();
    const isJson = reply !== "" && response.headers.get("content-type")!.includes("json");
    return { status: response.status, body: isJson ? JSON.parse(reply) : reply };
  }

  /** Returns the body of a response that must be a success. */
  async ok(line: string, json?: unknown): Promise<Any> {
    const { status, body } = await this.send(line, json);
    assert(status < 300, `${line}: ${JSON.stringify(body)}`);
    return body;
  }

  /** Returns the status, the type and the reason of an error's root cause, as one text. */
  async error(line: string, json?: unknown): Promise<string> {
    const { status, body } = await this.send(line, json), [cause] = body.error?.root_cause ?? [];
    return `${status} ${cause?.type}: ${cause?.reason}`;
  }

  /** Indexes documents under the ids 0, 1, … and refreshes. */
  async load(index: string, documents: object[]): Promise<void> {
    const lines = documents.flatMap((document, at) => [{ index: { _id: `${at}` } }, document]);
    const { items } = await this.ok(`POST /${index}/_bulk?refresh=true`, lines);
    const failed = items.find(({ index }: Any) => index.error);
    assert(!failed, JSON.stringify(failed));
  }

  /** The ids of a search's hits, with spaces between them. */
  async ids(index: string, search: object): Promise<string> {
    return idsOf(await this.ok(`POST /${index}/_search`, search));
  }
}

export function idsOf({ hits }: Any): string {
  return hits.hits.map(({ _id }: Any) => _id).join(" ");
}

/** A handler with a client, and with no log. */
export async function open(options: SearchHandlerOptions = {}) {
  const handler = await createHandler({ log() {}, ...options });
  return Object.assign(new Client(handler), { handler, [Symbol.asyncDispose]: handler.close });
}

/** Servers that share their indexes. One whose handler is taken out responds with 502. */
export async function startCluster(size: number, options: SearchHandlerOptions = {}) {
  const handlers: (SearchHandler | undefined)[] = [];
  const servers = Array.from({ length: size }, (_, node) =>
    serve(
      { port: 0, log() {} },
      (request, info) => handlers[node]?.(request, info) ?? new Response("down", { status: 502 }),
    ));
  const nodes = servers.map(({ url }) => url);
  const all = await Promise.all(nodes.map((_, node) => open({ ...options, nodes, node })));
  handlers.push(...all.map(({ handler }) => handler));
  return {
    clients: all,
    handlers,
    async [Symbol.asyncDispose]() {
      await Promise.all(all.map(({ handler }) => handler.close()));
      await Promise.all(servers.map((server) => server[Symbol.asyncDispose]()));
    },
  };
}
