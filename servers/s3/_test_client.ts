/** Clients for tests: one that calls a handler, and one that sends its paths over TCP as they are. */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";
import { parseXml } from "./_xml.ts";
import { S3Handler } from "./handler.ts";
import { ObjectStore, type ObjectStoreOptions } from "./object_store.ts";
import type { S3Options } from "./options.ts";
import { signedHeaders } from "./signed_headers.ts";

export const CREDENTIALS = { accessKey: "tester", secretKey: "a secret key" };

type Fields = Record<string, string>;
type Body = string | Uint8Array | FormData | ReadableStream<Uint8Array>;

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** The code of an error, or else the status. */
  readonly outcome: string | number;
}

function answerOf(status: number, headers: Headers, text: string): Answer {
  const code = status >= 400 && text !== "" ? parseXml(text, "Error").textOf("Code") : undefined;
  return { status, headers, text, outcome: code ?? status };
}

/** Returns the texts of all elements of a name. */
export function textsIn({ text }: Answer, name: string): string[] {
  return [...text.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, "g"))].map((found) =>
    found[1]!
  );
}

/** A store with the bucket `box`, and a client of its handler. A line is a method and a target. */
export class TestS3 implements AsyncDisposable {
  readonly handler: S3Handler;

  private constructor(readonly store: ObjectStore, options: S3Options) {
    const { accessKey, secretKey: password } = CREDENTIALS;
    this.handler = new S3Handler(store, { accessKey, password, ...options });
  }

  static async open(
    options: S3Options & ObjectStoreOptions = {},
    folder?: string,
  ): Promise<TestS3> {
    const store = await ObjectStore.open(folder, options);
    if (!store.findBucket("box")) await store.putBucket({ name: "box", createdMs: 0 });
    return new TestS3(store, options);
  }

  async anonymous(line: string, body?: Body, headers: Fields = {}): Promise<Answer> {
    const [method, target] = line.split(" ") as [string, string];
    const init = { method, headers, body, duplex: "half" } as RequestInit;
    const response = await this.handler.fetch(
      new Request(new URL(target, "http://localhost"), init),
    );
    return answerOf(response.status, response.headers, await response.text());
  }

  send(line: string, body?: Body, headers: Fields = {}): Promise<Answer> {
    const [method, target] = line.split(" ") as [string, string];
    const url = new URL(target, "http://localhost");
    return this.anonymous(line, body, signedHeaders(CREDENTIALS, method, url, headers));
  }

  async outcome(line: string, body?: Body, headers?: Fields): Promise<string | number> {
    return (await this.send(line, body, headers)).outcome;
  }

  async read(target: string, headers?: Fields): Promise<string | number> {
    const { status, text, outcome } = await this.send(`GET ${target}`, undefined, headers);
    return status < 300 ? text : outcome;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.store.close();
  }
}

/** Sends one request on a connection of its own. With a secret key, the path must need no encoding. */
export async function exchange(
  endpoint: string,
  line: string,
  { body, headers = {}, secretKey, ca }: {
    body?: string;
    headers?: Fields;
    secretKey?: string | undefined;
    ca?: string | undefined;
  } = {},
): Promise<Answer> {
  const [method, path] = line.split(" ") as [string, string];
  const url = new URL(path, endpoint);
  const { hostname, port, protocol } = url;
  if (secretKey !== undefined) {
    headers = signedHeaders({ accessKey: "minioadmin", secretKey }, method, url, headers);
  }

  const options = { hostname, port, method, path, headers, ca, agent: false };
  const sent = (protocol === "https:" ? https : http).request(options);
  const [response] = await once(sent.end(body), "response") as [http.IncomingMessage];
  sent.on("error", () => {});
  const text = Buffer.concat(await Array.fromAsync(response)).toString();
  return answerOf(response.statusCode!, new Headers(response.headers as Fields), text);
}
