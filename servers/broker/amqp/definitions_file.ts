/**
 * RabbitMQ's `definitions.json`, as `rabbitmqctl export_definitions` and the management API write it.
 * The API's requests have the same items.
 */
import { Buffer } from "node:buffer";
import { didYouMean } from "../../../_internal/did_you_mean.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { type CustomRule, describeValue, oneOf } from "../../../_internal/options.ts";
import { NAME, POLICY_KEYS } from "./arguments.ts";
import { type Definition, keyOf, type Setting } from "./definitions.ts";
import { decodeTable, encodeTable, type FieldTable, type FieldValue, isTable } from "./fields.ts";
import { HASH_PREFIX, hashOf, SALT_BYTES, setting, type Settings } from "./settings.ts";
import { Topology } from "./topology.ts";
import type { AmqpLimits } from "./limits.ts";

/** The contents of a file, checked. */
export interface Definitions {
  /** The settings, the exchanges, the queues, then the bindings. The queues have no id and no home yet. */
  readonly declared: readonly Definition[];
  /** The parts that RabbitMQ would not create either. */
  readonly ignored: readonly string[];
}

/** The broker that a file is for. */
interface Target {
  readonly limits: AmqpLimits;
  readonly settings: Settings;
  /** Its definitions by key, if it runs already. */
  readonly existing?: ReadonlyMap<string, Definition>;
  /** The virtual host of all items, whichever they name. */
  readonly vhost?: string | undefined;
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

export type Item = Readonly<Record<string, unknown>>;

const HASHES = new Map([["sha256", 32], ["sha512", 64], ["md5", 16]]);
const SECTIONS = [
  "vhosts",
  "users",
  "permissions",
  "global_parameters",
  "parameters",
  "policies",
  "exchanges",
  "queues",
  "bindings",
] as const;
const MAX_SETTING_BYTES = 32_768;
const TARGETS = oneOf("all", "exchanges", "queues", "classic_queues", "quorum_queues", "streams");
const NUMBER: CustomRule = { expected: "a number", test: Number.isFinite };
/** Keys that only describe the export. */
const NOTE = /_version$|^(?:product_name|rabbitmq_definition_format|original_\w+|explanation)$/;
export const TEXT: CustomRule = {
  expected: "a string",
  test: (value) => typeof value === "string",
};
const FLAG = oneOf(true, false, "true", "false");
export const TABLE: CustomRule = {
  expected: "an object",
  // Erlang writes an empty table as a list.
  test: (value) => isTable(value) || Array.isArray(value) && value.length === 0,
};

export function field<Value>(item: Item, key: string, rule: CustomRule, fallback?: Value): Value {
  const value = item[key] ?? fallback;
  if (value === undefined) throw new Error(`"${key}" is missing`);
  if (rule.test(value)) return value as Value;
  const given = key.startsWith("password") ? `a ${typeof value}` : describeValue(value);
  throw new Error(`"${key}" must be ${rule.expected}, not ${given}`);
}

export function flag(item: Item, key: string, fallback: boolean): boolean {
  return String(field(item, key, FLAG, fallback)) === "true";
}

function nameOf(item: Item): string {
  const name = field<string>(item, "name", NAME);
  if (name === "") throw new Error('"name" is empty');
  return name;
}

/** Returns a copy that holds only what the log can. */
export function tableOf(item: Item, key: string): FieldTable {
  return decodeTable(encodeTable({ ...field<FieldTable>(item, key, TABLE, {}) }));
}

function tagsOf({ tags = [] }: Item): string[] {
  const list = Array.isArray(tags) ? tags : String(tags ?? "").split(",");
  return list.map((tag) => String(tag).trim()).filter(Boolean);
}

function loginOf(item: Item): { password_hash: string; hashing_algorithm: string } {
  const given = field(item, "hashing_algorithm", TEXT, "sha256");
  const hash = given.replace(HASH_PREFIX, "").toLowerCase();
  if (!HASHES.has(hash)) throw new Error(`the hashing algorithm ${hash} is not supported`);
  const password_hash = item.password === undefined
    ? field<string>(item, "password_hash", TEXT)
    : field<string>(item, "password", TEXT) && hashOf(item.password as string, hash);
  if (![0, SALT_BYTES + HASHES.get(hash)!].includes(Buffer.from(password_hash, "base64").length)) {
    throw new Error(`"password_hash" is not a salted ${hash} hash; give a plain one as "password"`);
  }
  return { password_hash, hashing_algorithm: HASH_PREFIX + hash };
}

function patternOf(item: Item, key: string): string {
  const pattern = field<string>(item, key, TEXT);
  new RegExp(pattern);
  return pattern;
}

function policyOf(section: "policies" | "operator_policies", item: Item, vhost: string): Setting {
  const definition = tableOf(item, "definition");
  if (Object.keys(definition).length === 0) throw new Error('"definition" is empty');
  for (const key of Object.keys(definition)) {
    const known = POLICY_KEYS.get(key);
    if (known === undefined || section !== "policies" && known.policy !== "least") {
      const hint = known ? "" : didYouMean(key, [...POLICY_KEYS.keys()]);
      throw new Error(`${key} is not a supported key of ${section}.${hint}`);
    }
    field(definition, key, known.rule);
  }
  const pattern = patternOf(item, "pattern");
  const priority = field(item, "priority", NUMBER, 0);
  const value = {
    pattern,
    "apply-to": field(item, "apply-to", TARGETS, "all"),
    definition,
    priority,
  };
  return setting(section, vhost, nameOf(item), value);
}

const SETTINGS = {
  vhosts(item: Item): Setting {
    const all = { ...item, ...item.metadata as Item };
    const types = oneOf("undefined", "classic", "quorum");
    const type = field(all, "default_queue_type", types, all.defaultqueuetype ?? "undefined");
    const value = { description: field(all, "description", TEXT, ""), tags: tagsOf(all) };
    const default_queue_type = type === "undefined" ? undefined : type as string;
    return setting("vhosts", nameOf(item), nameOf(item), { ...value, default_queue_type });
  },
  users: (item: Item) =>
    setting("users", "", nameOf(item), { ...loginOf(item), tags: tagsOf(item) }),
  permissions: (item: Item, vhost: string) =>
    setting("permissions", vhost, field(item, "user", NAME), {
      configure: patternOf(item, "configure"),
      write: patternOf(item, "write"),
      read: patternOf(item, "read"),
    }),
  policies: policyOf.bind(null, "policies"),
  operator_policies: policyOf.bind(null, "operator_policies"),
  global_parameters: (item: Item) =>
    setting("global_parameters", "", nameOf(item), { value: (item.value ?? null) as FieldValue }),
};

/** Checks an item of a section, and returns it as it will be read from the log. */
export function readSetting(section: Setting["section"], item: Item, vhost: string): Setting {
  const bytes = encodeTable(SETTINGS[section](item, vhost) as FieldTable);
  if (bytes.length > MAX_SETTING_BYTES) throw new Error(`it exceeds ${MAX_SETTING_BYTES} bytes`);
  return decodeTable(bytes) as Setting;
}

function unsupported(what: string): string {
  return `${what} is not supported; leave it out, or use RabbitMQ itself`;
}

/** Reads one item after another, and tries each declaration on a topology of its own. */
class Reader {
  readonly ignored = new Set<string>();
  readonly topology: Topology;
  readonly #target: Target;

  constructor(target: Target) {
    const { limits, settings } = this.#target = target;
    this.topology = new Topology(limits, settings.given, () => {});
  }

  #has(section: "vhosts" | "users", name: string): boolean {
    return [this.topology.settings, this.#target.settings]
      .some((settings) => settings.get(section, section === "users" ? "" : name, name));
  }

  /** The export of a single virtual host does not name it. */
  #vhostOf(item: Item): string {
    const vhost = this.#target.vhost ?? field(item, "vhost", NAME, "/");
    if (this.#has("vhosts", vhost)) return vhost;
    throw new Error(`the virtual host "${vhost}" is not among "vhosts"`);
  }

  #declare(definition: Definition): void {
    const edits = this.topology.plan({ verb: "declare", definition, owner: "" });
    for (const edit of edits) this.topology.apply(edit);
  }

  #set(section: Setting["section"], item: Item, vhost = ""): void {
    this.topology.apply({ exists: true, definition: readSetting(section, item, vhost) });
    if (Object.keys(item.limits ?? {}).length > 0) throw new Error(unsupported('"limits"'));
  }

  #common(item: Item) {
    const entries = Object.entries(tableOf(item, "arguments"))
      .filter(([name, value]) => name !== "x-queue-type" || value !== "undefined");
    return {
      vhost: this.#vhostOf(item),
      name: nameOf(item),
      durable: flag(item, "durable", true),
      autoDelete: flag(item, "auto_delete", false),
      arguments: Object.fromEntries(entries),
    };
  }

  vhosts(item: Item): void {
    this.#set("vhosts", item);
  }

  users(item: Item): void {
    this.#set("users", item);
  }

  permissions(item: Item): void {
    const name = field<string>(item, "user", NAME);
    if (this.#has("users", name)) this.#set("permissions", item, this.#vhostOf(item));
    else this.ignored.add(`the permissions of ${name}, who is not in "users"`);
  }

  global_parameters(item: Item): void {
    if (item.name !== "internal_cluster_id") this.#set("global_parameters", item);
  }

  parameters(item: Item): void {
    if (item.component !== "operator_policy") {
      throw new Error(unsupported(`the ${item.component} ${item.name}`));
    }
    this.#set("operator_policies", { ...item, ...item.value as Item }, this.#vhostOf(item));
  }

  policies(item: Item): void {
    this.#set("policies", item, this.#vhostOf(item));
  }

  exchanges(item: Item): void {
    if (item.name === "") return;
    const common = this.#common(item);
    if (common.name.startsWith("amq.rabbitmq.")) return void this.ignored.add(common.name);
    const [type, internal] = [field(item, "type", TEXT, "direct"), flag(item, "internal", false)];
    this.#declare({ kind: "exchange", ...common, type, internal });
  }

  queues(item: Item): void {
    const common = this.#common(item);
    if (common.name.startsWith("amq.")) return void this.ignored.add(`the queue ${common.name}`);
    const queue = { kind: "queue", ...common, id: "", owner: "", home: 0, run: "" } as const;
    const isNew = !this.#target.existing?.has(keyOf(queue));
    if (isNew) this.#declare({ ...queue, isStrict: true });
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
    for (const [kind, name] of [["exchange", source], [target, destination]] as const) {
      if (host[`${kind}s`].has(name)) continue;
      const definition = this.#target.existing?.get(keyOf({ kind, vhost, name } as Definition));
      // RabbitMQ skips these too. Its own exports have them, since they leave out internal exchanges.
      if (definition === undefined || definition.kind === "queue" && definition.owner !== "") {
        const binding = `the binding from ${source} to ${destination}`;
        return void this.ignored.add(`${binding}, which lacks an end`);
      }
      this.topology.apply({ exists: true, definition });
    }
    this.#declare({
      kind: "binding",
      vhost,
      source,
      target,
      destination,
      routingKey: field(item, "routing_key", NAME, ""),
      arguments: tableOf(item, "arguments"),
    });
  }
}

/** Refuses a section that nothing reads, unless it changes nothing. */
function checkUnread(key: string, value: unknown): void {
  if (NOTE.test(key)) return;
  const hint = didYouMean(key, SECTIONS);
  if (hint) throw new DefinitionsError(`/${key}`, `"${key}" is not a section.${hint}`);

  // RabbitMQ passes over keys that are not lists, such as comments.
  if (!Array.isArray(value)) return;
  const allowsAll = (item: Item | null) =>
    key === "topic_permissions" && item?.read === ".*" && item.write === ".*";
  const index = value.findIndex((item) => !allowsAll(item));
  if (index >= 0) throw new DefinitionsError(`/${key}/${index}`, unsupported(`"${key}"`));
}

/**
 * Checks the whole of a parsed file, so that loading it cannot stop half-way.
 *
 * @throws {DefinitionsError}
 */
export function readDefinitions(file: unknown, target: Target): Definitions {
  if (!isTable(file)) throw new DefinitionsError("", "it must hold an object");
  for (const [key, value] of Object.entries(file)) {
    if (!SECTIONS.includes(key as "users")) checkUnread(key, value);
  }
  const reader = new Reader(target);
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
    declared: [...reader.topology.definitions.values()],
    ignored: [...reader.ignored],
  };
}
