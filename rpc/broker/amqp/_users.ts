/** Users, and what each may do in a virtual host, by RabbitMQ's rules. */
import { isSameSecret } from "../../../_internal/net/secret.ts";
import type { Link } from "./_link.ts";
import { AmqpError, describe } from "./errors.ts";

/** For each kind of access, the names of the queues and exchanges that allow it. */
export type Permissions = Readonly<Record<"configure" | "write" | "read", RegExp>>;

export interface User {
  accepts(password: string): boolean;
  /** By virtual host. A user without them may do everything everywhere. */
  readonly permissions?: ReadonlyMap<string, Permissions>;
}

/** Returns a user who may do everything. */
export function userWith(password: string): User {
  return { accepts: (given) => isSameSecret(given, password) };
}

/** Throws unless a connection's user has this access to a queue or an exchange. */
export function authorize(
  { permissions, host, user }: Pick<Link, "permissions" | "host" | "user">,
  access: keyof Permissions,
  kind: "queue" | "exchange",
  given: string,
): void {
  if (permissions === undefined) return;
  const name = given === "" && kind === "exchange" ? "amq.default" : given;
  if (permissions[access].test(name)) return;
  const resource = describe(kind, { vhost: host.name, name });
  const message = `${access} access to ${resource} refused for user '${user}'`;
  throw new AmqpError("access_refused", message);
}
