/** A request to the management API, and the shape of the table that answers them. */
import { Failure } from "../../../web/api/internal.ts";
import type { Item } from "../amqp/definitions_file.ts";
import type { AmqpServer } from "../amqp/server.ts";

/** The broker, as the API sees it. */
export interface Managed {
  readonly amqp: AmqpServer;
  /** This broker's id, and those of all members. */
  readonly self: number;
  readonly members: readonly number[];
  readonly hostname: string | undefined;
  /** The bearer token of programs that are trusted as the broker's own. */
  readonly localSecret: string | undefined;
  readonly startedAt: number;
  listeners(): { protocol: string; ip_address: string; port: number }[];
}

export interface Call extends Managed {
  readonly core: AmqpServer["core"];
  /** The user; `undefined` for the broker's own program, which may do everything. */
  readonly user: string | undefined;
  /** The parts of the path that its route names. */
  readonly params: Readonly<Record<string, string | undefined>>;
  readonly query: URLSearchParams;
  readonly headers: Headers;
  readonly body: Item;
  /** Tells whether the user has a tag, or one that includes it. */
  has(tag: Tag): boolean;
  /** Tells whether the request is about a virtual host, and its user may know of it. */
  sees(vhost: string): boolean;
}

export type Tag = "management" | "policymaker" | "monitoring" | "administrator";

/** A response's JSON, or its status if that is all. `undefined` stands for 404. */
export type Answer = object | 201 | 204 | undefined;

/** By path. `*` stands for an optional `:vhost` at its end. Each has the tag that it needs, and its methods. */
export type Routes = Record<
  string,
  [Tag, Record<string, (call: Call) => Answer | Promise<Answer>>]
>;

export const badRequest = (reason: string): Failure => new Failure(400, "bad_request", reason);
export const notAuthorized = (reason: string): Failure =>
  new Failure(401, "not_authorised", reason);
export const nodeOf = (id: number): string => `rabbit@broker${id}`;

/** Runs a reader of the request, whose plain errors are the client's faults. */
export function checked<Value>(read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw badRequest((error as Error).message);
  }
}
