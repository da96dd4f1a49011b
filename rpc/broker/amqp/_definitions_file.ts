/**
 * RabbitMQ's `definitions.json`, as `rabbitmqctl export_definitions` and the management API write it.
 * A password hash is the base64 of a salt of four bytes, followed
 * by the digest of that salt and the password.
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { didYouMean } from "../../../_internal/did_you_mean.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { isSameSecret } from "../../../_internal/net/secret.ts";
import { type CustomRule, describeValue, oneOf } from "../../../_internal/options.ts";
import { EXCHANGE_RULES, NAME, QUEUE_RULES } from "./_arguments.ts";
import type { Definition } from "./_definitions.ts";
import { decodeTable, encodeTable, type FieldTable, isTable } from "./_fields.ts";
import { Topology } from "./_topology.ts";
import { type Permissions, type User, userWith } from "./_users.ts";
import type { AmqpLimits } from "./limits.ts";

/** The contents of a file, checked. */
export interface Definitions {
  readonly vhosts: readonly string[];
  readonly users: ReadonlyMap<string, User>;
  /** The exchanges, then the queues, then the bindings. The queues have no id and no home yet. */
  readonly declared: readonly Definition[];
  /** The parts that have no effect here. */
  readonly ignored: readonly string[];
}

/** RabbitMQ's definitions cannot be loaded. */
export class DefinitionsError extends Error {
  /** `DefinitionsError`. */
  override readonly name = "DefinitionsError";
  /** The JSON Pointer of the part that is wrong, such as `/queues/2`. */
  readonly pointer: string;
  /** The fault, without its place. */
  readonly reason: string;

  /** Makes an error. */
  constructor(pointer: string, reason: string) {
    super(`Cannot load the definitions${pointer && ` at ${pointer}`}: ${reason}`);
    this.pointer = pointer;
    this.reason = reason;
  }
}

type Item = Readonly<Record<string, unknown>>;

const SALT_BYTES = 4;
const HASHES = new Map([["sha256", 32], ["sha512", 64], ["md5", 16]]);
const HASH_PREFIX = "rabbit_password_hashing_";
const SECTIONS = ["vhosts", "users", "permissions", "exchanges", "queues", "bindings"] as const;
/** Keys that only describe the export. */
const NOTE = /_version$|^(?:product_name|rabbitmq_definition_format|original_\w+|explanation)$/;
const TEXT: CustomRule = { expected: "a string", test: (value) => typeof value === "string" };
const FLAG = oneOf(true, false, "true", "false");
const TABLE: CustomRule = {
  expected: "an object",
  // Erlang writes an empty table as a list.
  test: (value) => isTable(value) || Array.isArray(value) && value.length === 0,
};

function field<Value>(item: Item, key: string, rule: CustomRule, fallback?: Value): Value {
  const value = item[key] ?? fallback;
  if (value === undefined) throw new Error(`"${key}" is missing`);
  if (rule.test(value)) return value as Value;
  const given = key.startsWith("password") ? `a ${typeof value}` : describeValue(value);
  throw new Error(`"${key}" must be ${rule.expected}, not ${given}`);
}

function flag(item: Item, key: string, fallback: boolean): boolean {
  return String(field(item, key, FLAG, fallback)) === "true";
}

function nameOf(item: Item): string {
  const name = field<string>(item, "name", NAME);
  if (name === "") throw new Error('"name" is empty');
  return name;
}

function loginOf(item: Item): User["accepts"] {
  if (item.password !== undefined) return userWith(field(item, "password", TEXT)).accepts;
  const stored = Buffer.from(field<string>(item, "password_hash", TEXT), "base64");
  if (stored.length === 0) return () => false;
  const hash = field(item, "hashing_algorithm", TEXT, "sha256").replace(HASH_PREFIX, "");
  if (!HASHES.has(hash)) throw new Error(`the hashing algorithm ${hash} is not supported`);
  if (stored.length !== SALT_BYTES + HASHES.get(hash)!) {
    throw new Error(`"password_hash" is not a salted ${hash} hash; give a plain one as "password"`);
  }
  const [salt, digest] = [stored.subarray(0, SALT_BYTES), stored.subarray(SALT_BYTES)];
  return (given) => isSameSecret(createHash(hash).update(salt).update(given).digest(), digest);
}

/** Reads one item after another, and tries each declaration on a topology of its own. */
class Reader {
  readonly hosts: Set<string>;
  readonly accounts = new Map<string, User & { permissions: Map<string, Permissions> }>();
  readonly ignored = new Set<string>();
  readonly topology: Topology;

  constructor(vhosts: readonly string[], limits: AmqpLimits) {
    this.hosts = new Set(vhosts);
    this.topology = new Topology(limits, () => {});
  }

  /** The export of a single virtual host does not name it. */
  #vhostOf(item: Item): string {
    const vhost = field(item, "vhost", NAME, "/");
    if (this.hosts.has(vhost)) return vhost;
    throw new Error(`the virtual host "${vhost}" is not among "vhosts"`);
  }

  /** Leaves out the `x-` arguments that `known` lacks. Most of them tune RabbitMQ's replicas or storage. */
  #argumentsOf(item: Item, known?: object): FieldTable {
    const entries = Object.entries(field(item, "arguments", TABLE, {})).filter(([name, value]) => {
      if (name === "x-queue-type" && value === "undefined") return false;
      if (known === undefined || !name.startsWith("x-") || Object.hasOwn(known, name)) return true;
      this.ignored.add(`the argument ${name}`);
      return false;
    });
    return decodeTable(encodeTable(Object.fromEntries(entries) as FieldTable));
  }

  #declare(definition: Definition): void {
    const edits = this.topology.plan({ verb: "declare", definition, owner: "" });
    for (const edit of edits) this.topology.apply(edit);
  }

  #common(item: Item, known: object) {
    return {
      vhost: this.#vhostOf(item),
      name: nameOf(item),
      durable: flag(item, "durable", true),
      autoDelete: flag(item, "auto_delete", false),
      arguments: this.#argumentsOf(item, known),
    };
  }

  vhosts(item: Item): void {
    this.hosts.add(nameOf(item));
    const { default_queue_type: type = item.default_queue_type } = (item.metadata ?? {}) as Item;
    if (type === "quorum" || type === "stream") this.ignored.add("default_queue_type");
    if (Object.keys(item.limits ?? {}).length > 0) this.ignored.add("the limits of virtual hosts");
  }

  users(item: Item): void {
    this.accounts.set(nameOf(item), { accepts: loginOf(item), permissions: new Map() });
    if (Object.keys(item.limits ?? {}).length > 0) this.ignored.add("the limits of users");
    if (Object.keys(item.tags ?? {}).length > 0) this.ignored.add("the tags of users");
  }

  permissions(item: Item): void {
    const name = field<string>(item, "user", NAME);
    const pattern = (key: string) => new RegExp(field<string>(item, key, TEXT) || "^$");
    const [configure, write, read] = [pattern("configure"), pattern("write"), pattern("read")];
    const account = this.accounts.get(name);
    if (account === undefined) {
      this.ignored.add(`the permissions of ${name}, who is not in "users"`);
    } else account.permissions.set(this.#vhostOf(item), { configure, write, read });
  }

  exchanges(item: Item): void {
    if (item.name === "") return;
    const common = this.#common(item, EXCHANGE_RULES);
    if (common.name.startsWith("amq.rabbitmq.")) return void this.ignored.add(common.name);
    const [type, internal] = [field(item, "type", TEXT, "direct"), flag(item, "internal", false)];
    this.#declare({ kind: "exchange", ...common, type, internal });
  }

  queues(item: Item): void {
    const common = this.#common(item, QUEUE_RULES);
    if (common.name.startsWith("amq.")) return void this.ignored.add(`the queue ${common.name}`);
    this.#declare({ kind: "queue", ...common, id: "", owner: "", home: 0, run: "" });
  }

  bindings(item: Item): void {
    const source = field<string>(item, "source", NAME);
    const destination = field<string>(item, "destination", NAME);
    // Every queue is bound to the default exchange.
    if (source === "") return;
    const vhost = this.#vhostOf(item);
    const target = field<"queue" | "exchange">(
      item,
      "destination_type",
      oneOf("queue", "exchange"),
    );
    const host = this.topology.host(vhost);
    // RabbitMQ skips these too. Its own exports have them, since they leave out internal exchanges.
    if (!host.exchanges.has(source) || !host[`${target}s`].has(destination)) {
      return void this.ignored.add(
        `the binding from ${source} to ${destination}, which lacks an end`,
      );
    }
    this.#declare({
      kind: "binding",
      vhost,
      source,
      target,
      destination,
      routingKey: field(item, "routing_key", NAME, ""),
      arguments: this.#argumentsOf(item),
    });
  }
}

/** Names a section that nothing reads, with its items: `policies (ha, ttl)`. */
function describeSection(key: string, value: unknown): string[] {
  if (NOTE.test(key)) return [];
  const hint = didYouMean(key, SECTIONS);
  if (hint) throw new DefinitionsError(`/${key}`, `"${key}" is not a section.${hint}`);
  if (!Array.isArray(value)) return [key];
  const names = value.map((item) => item?.name ?? item?.user)
    .filter((name) => name !== "internal_cluster_id");
  if (names.length === 0) return [];
  return [names.every(Boolean) ? `${key} (${names.join(", ")})` : key];
}

/**
 * Checks the whole of a parsed file, so that loading it cannot stop half-way.
 *
 * @param vhosts The virtual hosts that exist without it.
 * @throws {DefinitionsError}
 */
export function readDefinitions(
  file: unknown,
  vhosts: readonly string[],
  limits: AmqpLimits,
): Definitions {
  if (!isTable(file)) throw new DefinitionsError("", "it must hold an object");
  const unread = Object.entries(file).filter(([key]) => !SECTIONS.includes(key as "users"))
    .flatMap(([key, value]) => describeSection(key, value));
  const reader = new Reader(vhosts, limits);
  for (const section of SECTIONS) {
    const items = file[section] ?? [];
    if (!Array.isArray(items)) {
      throw new DefinitionsError(`/${section}`, `"${section}" must be an array`);
    }
    for (const [index, item] of items.entries()) {
      try {
        if (!isTable(item)) throw new Error(`an item of "${section}" must be an object`);
        reader[section](item);
      } catch (error) {
        throw new DefinitionsError(`/${section}/${index}`, messageOf(error));
      }
    }
  }
  return {
    vhosts: [...reader.hosts],
    users: reader.accounts,
    declared: [...reader.topology.definitions.values()],
    ignored: [...unread, ...reader.ignored],
  };
}
