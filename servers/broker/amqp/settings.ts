/** The virtual hosts, users, permissions and policies of a broker, and their effect, by RabbitMQ's rules. */
import { Buffer } from "node:buffer";
import { createHash, randomBytes } from "node:crypto";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { isLoopback } from "../../../_internal/net/address.ts";
import { isSameSecret } from "../../../_internal/net/secret.ts";
import { POLICY_KEYS, queueTypeOf } from "./arguments.ts";
import {
  type ExchangeDefinition,
  keyOf,
  type QueueDefinition,
  type Sections,
  type Setting,
} from "./definitions.ts";
import type { FieldTable, FieldValue } from "./fields.ts";
import type { Link } from "./link.ts";
import { AmqpError, describe } from "./errors.ts";

/** For each kind of access, the names of the queues and exchanges that allow it. */
export type Permissions = Readonly<Record<"configure" | "write" | "read", RegExp>>;

/** The users and virtual hosts of the broker's options. They are never stored. */
export interface Given {
  readonly vhosts: readonly string[];
  /** Passwords by name. */
  readonly users: ReadonlyMap<string, string>;
  /** Whether guest/guest exists, until it is changed or deleted. */
  readonly hasGuest?: boolean;
  /** Lets a stored user `guest` log in from other machines. */
  readonly allowAnonymous?: boolean | undefined;
}

type Resource = QueueDefinition | ExchangeDefinition;
type Policy = Setting<"policies" | "operator_policies">;

export const SALT_BYTES = 4;
export const HASH_PREFIX = "rabbit_password_hashing_";
export const EVERYTHING = { configure: ".*", write: ".*", read: ".*" };

/** Returns RabbitMQ's hash: the base64 of a salt, followed by the digest of that salt and the password. */
export function hashOf(password: string, hash = "sha256", salt = randomBytes(SALT_BYTES)): string {
  const digest = createHash(hash).update(salt).update(password).digest();
  return Buffer.concat([salt, digest]).toString("base64");
}

export function setting<Section extends keyof Sections>(
  section: Section,
  vhost: string,
  name: string,
  value?: Sections[Section],
): Setting<Section> {
  return { kind: "setting", section, vhost, name, value: value! };
}

function administrator(name: string, password: string): Setting<"users"> {
  const value = { password_hash: hashOf(password), hashing_algorithm: `${HASH_PREFIX}sha256` };
  return setting("users", "", name, { ...value, tags: ["administrator"] });
}

function applies({ vhost, value }: Policy, one: Resource): boolean {
  const type = one.kind === "queue" ? queueTypeOf(one.arguments) : undefined;
  const fits = (key: string) => !type || (POLICY_KEYS.get(key)?.type ?? type) === type;
  return vhost === one.vhost && Object.keys(value.definition).every(fits) &&
    ["all", `${one.kind}s`, `${type}_queues`].includes(value["apply-to"]) &&
    new RegExp(value.pattern).test(one.name);
}

/** Returns the lower of two limits, of which a negative one is none. */
function least(one: FieldValue | undefined, other: FieldValue | undefined): FieldValue | undefined {
  const limits = [one, other].filter((limit) => typeof limit === "number" && limit >= 0);
  return limits.length > 0 ? Math.min(...limits as number[]) : one ?? other;
}

export class Settings {
  readonly given: Given;
  /** All by key, as are the stored ones. */
  readonly #defaults = new Map<string, Setting>();
  readonly #stored = new Map<string, Setting>();
  readonly #policies = new Set<Policy>();
  #effective = new WeakMap<Resource, FieldTable>();

  constructor(given: Given) {
    this.given = given;
    const users = [...given.users, ...given.hasGuest ? [["guest", "guest"] as const] : []];
    const all = [
      ...given.vhosts.map((name) => setting("vhosts", name, name, { description: "", tags: [] })),
      ...users.map(([name, password]) => administrator(name, password)),
    ];
    for (const one of all) this.#defaults.set(keyOf(one), one);
  }

  index(one: Setting, exists: boolean): void {
    if (exists) this.#stored.set(keyOf(one), one);
    else this.#stored.delete(keyOf(one));
    if (!one.section.endsWith("policies")) return;
    this.#policies[exists ? "add" : "delete"](one as Policy);
    this.#effective = new WeakMap();
  }

  /** Tells whether the options give a user or a virtual host. */
  isDefault(section: "users" | "vhosts", name: string): boolean {
    return this.#defaults.has(keyOf(setting(section, section === "users" ? "" : name, name)));
  }

  /** A user of the options keeps its password, and has all permissions where none are stored. */
  get<Section extends keyof Sections>(section: Section, vhost: string, name: string) {
    const key = keyOf(setting(section, vhost, name));
    const isFixed = section === "users" && this.given.users.has(name);
    let found = (isFixed ? undefined : this.#stored.get(key)) ?? this.#defaults.get(key);
    if (section === "permissions" && this.isDefault("users", name)) {
      const hasEnds = this.get("users", "", name) && this.get("vhosts", vhost, vhost);
      if (hasEnds) found ??= setting("permissions", vhost, name, EVERYTHING);
    }
    return found && "isDeleted" in found.value ? undefined : found as Setting<Section> | undefined;
  }

  all<Section extends keyof Sections>(section: Section): Setting<Section>[] {
    const places: { vhost: string; name: string }[] = section === "permissions"
      ? this.all("users").flatMap(({ name }) =>
        this.all("vhosts").map(({ vhost }) => ({ vhost, name }))
      )
      : [...new Map([...this.#defaults, ...this.#stored]).values()]
        .filter((one) => one.section === section);
    return places.flatMap(({ vhost, name }) => this.get(section, vhost, name) ?? []);
  }

  /** Checks a login. `from` is the client's address, unless it is in this process. */
  accepts(name: string, password: string, from: Deno.Addr | undefined): boolean {
    const user = this.get("users", "", name)?.value;
    const stored = Buffer.from(user?.password_hash ?? "", "base64");
    const hash = user?.hashing_algorithm.replace(HASH_PREFIX, "");
    const given = hashOf(password, hash, stored.subarray(0, SALT_BYTES));
    // Most exports of RabbitMQ hold guest/guest, which must not open a broker that has passwords.
    const isBarred = name === "guest" && !this.given.users.has(name) &&
      !this.given.allowAnonymous &&
      from?.transport === "tcp" && !isLoopback(from.hostname.replace(/^::ffff:/, ""));
    return isSameSecret(given, stored.toString("base64")) && !isBarred;
  }

  /** Returns a user's permissions: `false` for none, and `undefined` for all. */
  permissionsOf(user: string, vhost: string): Permissions | false | undefined {
    const value = this.get("permissions", vhost, user)?.value;
    if (value === undefined) return false;
    if (Object.values(value).every((pattern) => pattern === ".*")) return undefined;
    const of = (access: keyof Permissions) => new RegExp(value[access] || "^$");
    return { configure: of("configure"), write: of("write"), read: of("read") };
  }

  /** Returns the policy and the operator policy of the highest priority that apply, and their sum. */
  policiesOf(one: Resource): { policy?: Policy; operator?: Policy; definition: FieldTable } {
    const matches = [...this.#policies].filter((policy) => applies(policy, one))
      .sort((a, b) => b.value.priority - a.value.priority || a.name.localeCompare(b.name));
    const policy = matches.find(({ section }) => section === "policies");
    const operator = matches.find(({ section }) => section !== "policies");
    const definition = { ...policy?.value.definition };
    for (const [key, value] of Object.entries(operator?.value.definition ?? {})) {
      definition[key] = least(value, definition[key]);
    }
    return { ...policy && { policy }, ...operator && { operator }, definition };
  }

  /** Returns the arguments of a queue or an exchange, together with those that its policies give it. */
  argumentsOf(one: Resource): FieldTable {
    if (this.#policies.size === 0 || one.name === "") return one.arguments;
    return getOrInsert(this.#effective, one, () => {
      const table = { ...one.arguments };
      for (const [key, value] of Object.entries(this.policiesOf(one).definition)) {
        const { name = key, policy } = POLICY_KEYS.get(key) ?? {};
        table[name] = policy === "least" ? least(value, table[name]) : table[name] ?? value;
      }
      return table;
    });
  }
}

/** A user in a virtual host: a connection, or a request to the management API. */
export type Actor = Pick<Link, "permissions" | "host" | "user">;

/** Throws unless a user has this access to a queue or an exchange. */
export function authorize(
  { permissions, host, user }: Actor,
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
