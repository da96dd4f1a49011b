/** A client of RabbitMQ's management API, through which all its programs work here. */
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { messageOf } from "../../../_internal/message_of.ts";
import { Input } from "../_io.ts";
import type { Process } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure } from "../errors.ts";
import type { Endpoint } from "../guest.ts";
import { waitFor } from "./wait_for.ts";

const NOT_FOUND = 404;
const FIRST_ERROR_STATUS = 400;

/** The exit codes of sysexits(3), which rabbitmqctl and its kin have. */
export const EXIT = { usage: 64, data: 65, noUser: 67, unavailable: 69, software: 70 } as const;

export type Item = Record<string, unknown>;
type Method = "GET" | "PUT" | "POST" | "DELETE";

/** The API has refused a request. */
export class Refusal extends Failure {}

/** A template tag that encodes the names in a path. */
export function path(parts: TemplateStringsArray, ...names: string[]): string {
  return String.raw({ raw: parts }, ...names.map(encodeURIComponent));
}

export function basicLogin(user: string, password: string): string {
  return `Basic ${Buffer.from(`${user}:${password}`).toString("base64")}`;
}

export function parseJson(text: string, what: string, exitCode = 1): Item {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new Failure(`${what} is not JSON: ${messageOf(error)}`, exitCode);
  }
}

export class Management {
  readonly #endpoint: Endpoint;
  readonly #authorization: string;
  readonly #signal: AbortSignal;
  readonly #exitCode: number;

  /** @param exitCode That of a request that fails. */
  constructor(endpoint: Endpoint, authorization: string, signal: AbortSignal, exitCode: number) {
    this.#endpoint = endpoint;
    this.#authorization = authorization;
    this.#signal = signal;
    this.#exitCode = exitCode;
  }

  /**
   * Reaches a node as Erlang's programs do, without a login.
   *
   * @param node Such as `rabbit@broker`. By default it is the container's own.
   */
  static async ofNode(process: Process, node: string | undefined, waitMs = 0): Promise<Management> {
    const { guest, env, signal } = process;
    const own = node === undefined ? guest.resolveNode?.("localhost") : undefined;
    const name = node ?? env.RABBITMQ_NODENAME ?? "rabbit@localhost";
    const [, host = "localhost"] = name.split("@");

    const endpoint = own ?? await waitFor(process, () => guest.resolveNode?.(host), waitMs);
    if (endpoint === undefined) {
      throw new Failure(`no RabbitMQ runs as the node ${name}`, EXIT.unavailable);
    }
    return new Management(endpoint, `Bearer ${endpoint.secret}`, signal, EXIT.unavailable);
  }

  /** Returns the same API for another login. */
  as(authorization: string): Management {
    return new Management(this.#endpoint, authorization, this.#signal, this.#exitCode);
  }

  /**
   * Returns the response's JSON, `{}` if it has none, and `undefined` if there is no such object.
   *
   * @throws {Refusal}
   */
  async find<Result = Item>(
    method: Method,
    path: string,
    body?: Item,
  ): Promise<Result | undefined> {
    const { status, text } = await this.#exchange(method, path, body).catch((error) => {
      this.#signal.throwIfAborted();
      throw new Failure(`cannot reach the broker: ${messageOf(error)}`, this.#exitCode);
    });
    if (status === NOT_FOUND) return undefined;

    const answer = parseJson(text || "{}", "the response", this.#exitCode);
    if (status >= FIRST_ERROR_STATUS) throw new Refusal(String(answer["reason"]), this.#exitCode);
    return answer as Result;
  }

  /** Like `find()`, for an object that must exist. */
  async call<Result = Item>(method: Method, path: string, body?: Item): Promise<Result> {
    const answer = await this.find<Result>(method, path, body);
    if (answer !== undefined) return answer;
    throw new Refusal(`Not found: /api/${path}`, this.#exitCode);
  }

  async #exchange(method: Method, path: string, body: Item | undefined) {
    const { hostname, port } = this.#endpoint;
    const headers = { authorization: this.#authorization, "content-type": "application/json" };
    const target = { hostname, port, method, headers, path: `/api/${path}` };

    const sent = request({ ...target, agent: false, signal: this.#signal });
    sent.end(body && JSON.stringify(body));
    const [response] = await once(sent, "response") as [IncomingMessage];
    // From here on an error ends the response.
    sent.on("error", () => {});
    return { status: response.statusCode!, text: decode(await Input.from(response).readAll()) };
  }
}
