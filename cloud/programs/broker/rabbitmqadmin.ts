/** `rabbitmqadmin`, with the command lines of its versions 1 (`name=jobs`) and 2 (`--name jobs`). */
import { openInput, type Process, type Program } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure, Unsupported } from "../errors.ts";
import { formatItems } from "./_admin_lists.ts";
import { basicLogin, type Item, Management, parseJson, path } from "./_management.ts";
import { type OptionsOf, readCommandLine } from "./syntax.ts";

const DEFAULT_PORT = 15_672;
/** The options of version 2 that are fields. */
// deno-fmt-ignore
const FIELD_OPTIONS = [
  "name", "type", "durable", "auto-delete", "arguments", "source", "destination", "destination-type",
  "routing-key", "exchange", "payload", "properties",
] as const;
const JSON_FIELDS = ["arguments", "definition", "properties"];
const BOOLEAN_FIELDS = ["durable", "auto_delete", "internal"];
/** The lists that `--vhost` narrows. */
const OF_A_VHOST = ["bindings", "exchanges", "policies", "queues"];

type Options = OptionsOf<"rabbitmqadmin">;
type Fields = Record<string, string>;

/** A kind of object. */
interface Kind {
  readonly required: readonly string[];
  readonly optional?: readonly string[];
  readonly defaults?: Fields;
  pathOf(fields: Fields, vhost: string): string;
}

const KINDS: Readonly<Record<string, Kind>> = {
  binding: {
    required: ["source", "destination"],
    optional: ["arguments"],
    defaults: { destination_type: "queue", routing_key: "" },
    pathOf: ({ source, destination_type: type, destination }, vhost) =>
      path`bindings/${vhost}/e/${source!}/${type!.charAt(0)}/${destination!}`,
  },
  exchange: {
    required: ["name"],
    optional: ["type", "auto_delete", "internal", "arguments"],
    defaults: { durable: "true" },
    pathOf: ({ name }, vhost) => path`exchanges/${vhost}/${name!}`,
  },
  permission: {
    required: ["vhost", "user", "configure", "write", "read"],
    pathOf: ({ vhost, user }) => path`permissions/${vhost!}/${user!}`,
  },
  policy: {
    required: ["name", "pattern", "definition"],
    optional: ["priority", "apply-to"],
    pathOf: ({ name }, vhost) => path`policies/${vhost}/${name!}`,
  },
  queue: {
    required: ["name"],
    optional: ["type", "queue_type", "auto_delete", "arguments"],
    defaults: { durable: "true" },
    pathOf: ({ name }, vhost) => path`queues/${vhost}/${name!}`,
  },
  user: {
    required: ["name", "tags"],
    optional: ["password", "password_hash", "hashing_algorithm"],
    pathOf: ({ name }) => path`users/${name!}`,
  },
  vhost: { required: ["name"], pathOf: ({ name }) => path`vhosts/${name!}` },
};
const MESSAGE: Kind = {
  required: ["routing_key"],
  optional: ["payload"],
  defaults: { exchange: "amq.default", payload_encoding: "string", properties: "{}" },
  pathOf: ({ exchange }, vhost) => path`exchanges/${vhost}/${exchange || "amq.default"}/publish`,
};

interface Call {
  readonly process: Process;
  readonly api: Management;
  readonly options: Options;
  readonly vhost: string;
}

function readFields(
  options: Options,
  { required, optional = [], defaults = {} }: Omit<Kind, "pathOf">,
): Fields {
  const fields = { ...defaults };
  for (const operand of options.operands) {
    const [name, value] = operand.split(/=(.*)/s);
    if (value === undefined) throw new Failure(`"${operand}" needs the form name=value`);
    fields[name!] = value;
  }
  for (const name of FIELD_OPTIONS) {
    if (options.has(name)) fields[name.replace("-", "_")] = options.get(name)!;
  }

  const known = [...required, ...optional, ...Object.keys(defaults)];
  const unknown = Object.keys(fields).find((name) => !known.includes(name));
  if (unknown !== undefined) {
    throw new Unsupported(`the field ${unknown} of this rabbitmqadmin command`);
  }
  const missing = required.find((name) => fields[name] === undefined);
  if (missing !== undefined) throw new Failure(`the field ${missing} is missing`);
  return fields;
}

function valueOf(name: string, text: string): unknown {
  if (JSON_FIELDS.includes(name)) return parseJson(text, name);
  if (name === "priority") return Number(text);
  if (!BOOLEAN_FIELDS.includes(name)) return text;
  if (!/^(?:true|false)$/i.test(text)) throw new Failure(`${name} is true or false, not "${text}"`);
  return text.toLowerCase() === "true";
}

function bodyOf(fields: Fields): Item {
  return Object.fromEntries(
    Object.entries(fields).map(([name, text]) => [name, valueOf(name, text)]),
  );
}

async function declare({ api, options, vhost }: Call, name: string): Promise<string[]> {
  const kind = KINDS[name]!;
  const fields = readFields(options, kind);
  const body = bodyOf(fields);
  const queueType = name === "queue" && (fields["queue_type"] ?? fields["type"]);
  if (queueType) body["arguments"] = { ...body["arguments"] as Item, "x-queue-type": queueType };

  await api.call(name === "binding" ? "POST" : "PUT", kind.pathOf(fields, vhost), body);
  return [`Declared the ${name}.`];
}

async function remove({ api, options, vhost }: Call, name: string): Promise<string[]> {
  const place = KINDS[name]!.pathOf(readFields(options, { required: ["name"] }), vhost);
  await (options.has("idempotently") ? api.find("DELETE", place) : api.call("DELETE", place));
  return [`Deleted the ${name}.`];
}

async function purge({ api, options, vhost }: Call): Promise<string[]> {
  const { name } = readFields(options, { required: ["name"] });
  await api.call("DELETE", path`queues/${vhost}/${name!}/contents`);
  return ["Emptied the queue."];
}

async function publish({ process, api, options, vhost }: Call): Promise<string[]> {
  const fields = readFields(options, MESSAGE);
  fields["payload"] ??= decode(await process.stdin.readAll());
  const { routed } = await api.call("POST", MESSAGE.pathOf(fields, vhost), bodyOf(fields));
  return [routed ? "Message published" : "Message published but NOT routed"];
}

async function moveDefinitions({ process, api, options }: Call, verb: string): Promise<string[]> {
  const file = options.get("file") ?? options.operands[0] ?? "-";
  const vhost = options.get("vhost");
  const place = vhost === undefined ? "definitions" : path`definitions/${vhost}`;

  if (verb === "import") {
    await api.call(
      "POST",
      place,
      parseJson(decode(await openInput(process, file).readAll()), file),
    );
  } else {
    const text = `${JSON.stringify(await api.call("GET", place))}\n`;
    await (file === "-" ? process.stdout : process.files.open(file)).write(text);
  }
  return [];
}

async function list({ api, options }: Call, kind: string): Promise<string[]> {
  const vhost = OF_A_VHOST.includes(kind) ? options.get("vhost") : undefined;
  const items = await api.call<Item[]>("GET", vhost === undefined ? kind : path`${kind}/${vhost}`);
  const style = { format: options.get("format"), isQuiet: options.has("quiet") };
  return formatItems(kind, items, options.operands, style);
}

const VERBS: Readonly<Record<string, (call: Call, object: string) => Promise<string[]>>> = {
  declare,
  definitions: moveDefinitions,
  delete: remove,
  export: (call) => moveDefinitions(call, "export"),
  import: (call) => moveDefinitions(call, "import"),
  list,
  publish,
  purge,
};

function connect({ guest, signal }: Process, options: Options): Management {
  const host = options.get("host") ?? "localhost";
  const port = Number(options.get("port") ?? DEFAULT_PORT);
  const endpoint = guest.resolve(host, port);
  if (endpoint === undefined) throw new Failure(`cannot connect to ${host}:${port}`);

  const login = basicLogin(options.get("username") ?? "guest", options.get("password") ?? "guest");
  return new Management(endpoint, login, signal, 1);
}

export const rabbitmqadmin: Program = async (process) => {
  const { command, options } = readCommandLine("rabbitmqadmin", process);
  const [verb = "", object = ""] = command.split(" ");
  const api = connect(process, options);

  const call = { process, api, options, vhost: options.get("vhost") ?? "/" };
  const lines = await VERBS[verb]!(call, object);
  if (options.has("quiet") && verb !== "list") return;
  await process.stdout.write(lines.map((line) => `${line}\n`).join(""));
};
