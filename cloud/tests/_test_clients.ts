/** What the clients of several servers need. All of them dial only 127.0.0.1. */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import * as http from "node:http";
import * as https from "node:https";

export const HOSTNAME = "127.0.0.1";

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** An object is sent as JSON. */
  readonly body?: string | object;
  readonly tls?: https.RequestOptions;
}

export interface Reply {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly text: string;
  json(): ReturnType<typeof JSON.parse>;
}

/** Sends a request such as `GET /` on a connection of its own. Unlike `fetch()`, it takes any header. */
export async function request(
  port: number,
  line: string,
  { headers, body, tls }: RequestOptions = {},
): Promise<Reply> {
  const [method, path] = line.split(" ");
  const isJson = typeof body === "object";
  const sent = (tls ? https : http).request({
    ...tls,
    hostname: HOSTNAME,
    port,
    method,
    path,
    headers: { ...isJson && { "content-type": "application/json" }, ...headers },
    agent: false,
  });
  sent.end(isJson ? JSON.stringify(body) : body);

  const [response] = await once(sent, "response") as [http.IncomingMessage];
  const text = Buffer.concat(await Array.fromAsync(response)).toString();
  const json = () => JSON.parse(text);
  return { status: response.statusCode!, headers: response.headers, text, json };
}

/** Like {@linkcode request}, for one that must succeed. */
export async function requestOk(...given: Parameters<typeof request>): Promise<Reply> {
  const reply = await request(...given);
  if (reply.status >= 300) throw new Error(`${given[1]}: ${reply.status} ${reply.text}`);
  return reply;
}

export function basicLogin(user: string, password: string): { authorization: string } {
  return { authorization: `Basic ${btoa(`${user}:${password}`)}` };
}

/** Returns `accepted`, or else the part of the error that `describe` picks. */
export function outcomeOf<Failure = Error>(
  attempt: Promise<unknown>,
  describe: (error: Failure) => string,
): Promise<string> {
  return attempt.then(() => "accepted", describe);
}

/** Replaces a server's port in an address that it has reported, so that a case can spell it out. */
export function withPortHidden(address: string, port: number): string {
  return address.replace(new RegExp(`:${port}\\b`), ":PORT");
}
