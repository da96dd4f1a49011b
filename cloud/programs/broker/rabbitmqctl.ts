/** `rabbitmqctl` and `rabbitmq-diagnostics`. The exit codes are those seen of RabbitMQ 4.2. */
import { openInput, type Process, type Program } from "../_process.ts";
import { decode } from "../_text.ts";
import { Failure, Unsupported } from "../errors.ts";
import {
  basicLogin,
  EXIT,
  type Item,
  Management,
  parseJson,
  path,
  Refusal,
} from "./_management.ts";
import { formatList, type ListCommand } from "./_node_lists.ts";
import { type CommandOf, type OptionsOf, readCommandLine } from "./syntax.ts";

/** The seconds that the waiting commands take at most, by default. */
const WAIT_SECONDS: Readonly<Record<string, number>> = { await_startup: 300, wait: 10 };

interface Call {
  readonly process: Process;
  readonly api: Management;
  readonly options: OptionsOf<"rabbitmqctl">;
  readonly vhost: string;
}

/** Returns the lines to print, if any. */
type Handler = (call: Call, ...operands: string[]) => Promise<string[] | void>;
/** A command with the least and the most operands that it takes. */
type Command = readonly [least: number, most: number, run: Handler];

async function requireUser({ api }: Call, name: string): Promise<{ tags: string[] }> {
  const user = await api.find<{ tags: string[] }>("GET", path`users/${name}`);
  if (user === undefined) throw new Failure(`the user "${name}" does not exist`, EXIT.noUser);
  return user;
}

async function requireVhost({ api, vhost }: Call): Promise<void> {
  if (await api.find("GET", path`vhosts/${vhost}`)) return;
  throw new Failure(`the virtual host "${vhost}" does not exist`, EXIT.unavailable);
}

/** Deletes an object that must exist. */
async function remove({ api }: Call, path: string, what: string, exitCode: number): Promise<void> {
  if (!await api.find("DELETE", path)) throw new Failure(`${what} does not exist`, exitCode);
}

/** A password that is left out comes from standard input. */
async function passwordOf({ process }: Call, given: string | undefined): Promise<string> {
  const password = given ?? (await process.stdin.readLine())?.replace(/\r?\n$/, "");
  if (password === undefined) throw new Failure("a password is missing", EXIT.usage);
  return password;
}

async function addUser(call: Call, name: string, password?: string): Promise<void> {
  if (await call.api.find("GET", path`users/${name}`)) {
    throw new Failure(`the user "${name}" already exists`, EXIT.software);
  }
  const body = { password: await passwordOf(call, password), tags: [] };
  await call.api.call("PUT", path`users/${name}`, body);
}

async function changePassword(call: Call, name: string, password?: string): Promise<void> {
  const { tags } = await requireUser(call, name);
  const body = { password: await passwordOf(call, password), tags };
  await call.api.call("PUT", path`users/${name}`, body);
}

async function setUserTags(call: Call, name: string, ...tags: string[]): Promise<void> {
  // The image's default user cannot be changed, and many scripts give it the tag that it has.
  if ((await requireUser(call, name)).tags.join() === tags.join()) return;
  await call.api.call("PUT", path`users/${name}`, { tags });
}

async function authenticateUser(call: Call, name: string, password?: string): Promise<string[]> {
  const api = call.api.as(basicLogin(name, await passwordOf(call, password)));
  await api.call("GET", "whoami").catch((error) => {
    // A user without tags is refused too, but only after the login.
    if (error instanceof Refusal && error.message !== "Login failed") return;
    throw error instanceof Refusal ? new Failure("wrong user or password", EXIT.data) : error;
  });
  return ["Success"];
}

async function addVhost({ api, options }: Call, name: string): Promise<void> {
  if (await api.find("GET", path`vhosts/${name}`)) return;
  await api.call("PUT", path`vhosts/${name}`, {
    description: options.get("description"),
    tags: options.get("tags"),
    default_queue_type: options.get("default-queue-type"),
  });
}

async function setPermissions(call: Call, user: string, ...patterns: string[]): Promise<void> {
  await requireUser(call, user);
  await requireVhost(call);
  const [configure, write, read] = patterns;
  await call.api.call("PUT", path`permissions/${call.vhost}/${user}`, { configure, write, read });
}

async function clearPermissions(call: Call, user: string): Promise<void> {
  await requireUser(call, user);
  await requireVhost(call);
  await call.api.find("DELETE", path`permissions/${call.vhost}/${user}`);
}

async function setPolicy(call: Call, name: string, pattern: string, json: string): Promise<void> {
  await requireVhost(call);
  await call.api.call("PUT", path`policies/${call.vhost}/${name}`, {
    pattern,
    definition: parseJson(json, "the definition", EXIT.unavailable),
    priority: Number(call.options.get("priority") ?? 0),
    "apply-to": call.options.get("apply-to"),
  });
}

function deleteQueue(call: Call, name: string): Promise<void> {
  const { options, vhost } = call;
  const query = `?if-empty=${options.has("if-empty")}&if-unused=${options.has("if-unused")}`;
  return remove(call, path`queues/${vhost}/${name}` + query, `the queue "${name}"`, EXIT.usage);
}

async function importDefinitions({ process, api }: Call, file = "-"): Promise<void> {
  if (file !== "-" && !process.files.stat(file)) {
    throw new Failure(`${file} does not exist`, EXIT.data);
  }
  const text = decode(await openInput(process, file).readAll());
  await api.call("POST", "definitions", parseJson(text, file, EXIT.data));
}

async function exportDefinitions({ process, api }: Call, file: string): Promise<void> {
  const text = JSON.stringify(await api.call("GET", "definitions"));
  await (file === "-" ? process.stdout : process.files.open(file)).write(`${text}\n`);
}

async function status({ api }: Call): Promise<string[]> {
  const { node, rabbitmq_version: version } = await api.call("GET", "overview");
  return [`Status of node ${node} ...`, `RabbitMQ version: ${version}`, `Node name: ${node}`];
}

async function clusterStatus({ api }: Call): Promise<string[]> {
  const { cluster_name: name } = await api.call("GET", "overview");
  const running = (await api.call<Item[]>("GET", "nodes")).filter(({ running }) => running);
  return [
    `Cluster name: ${name}`,
    "",
    "Running Nodes",
    "",
    ...running.map(({ name }) => `${name}`),
  ];
}

async function version({ api }: Call): Promise<string[]> {
  return [String((await api.call("GET", "overview"))["rabbitmq_version"])];
}

function checkPortListener({ process: { guest }, options }: Call, port: string): Promise<void> {
  const [, host = "localhost"] = options.get("node")?.split("@") ?? [];
  if (guest.resolve(host, Number(port)) !== undefined) return Promise.resolve();
  throw new Failure(`nothing listens on port ${port}`, EXIT.unavailable);
}

/** Returns a command that asks the API for a check, and prints the words that scripts search for. */
function check(name: string, ...lines: string[]): Command {
  return [0, 0, ({ api }) => api.call("GET", `health/checks/${name}`).then(() => lines)];
}

const IS_RUNNING = check("virtual-hosts", "RabbitMQ is fully booted and running");
const COMMANDS: Readonly<Record<Exclude<CommandOf<"rabbitmqctl">, ListCommand>, Command>> = {
  add_user: [1, 2, addUser],
  add_vhost: [1, 1, addVhost],
  authenticate_user: [1, 2, authenticateUser],
  await_startup: check("virtual-hosts"),
  change_password: [1, 2, changePassword],
  check_alarms: check("alarms"),
  check_local_alarms: check("local-alarms"),
  check_port_connectivity: check("protocol-listener/amqp"),
  check_port_listener: [1, 1, checkPortListener],
  check_running: IS_RUNNING,
  check_virtual_hosts: check("virtual-hosts"),
  clear_permissions: [1, 1, clearPermissions],
  clear_policy: [
    1,
    1,
    (call, name) =>
      remove(call, path`policies/${call.vhost}/${name}`, `the policy "${name}"`, EXIT.unavailable),
  ],
  cluster_status: [0, 0, clusterStatus],
  delete_queue: [1, 1, deleteQueue],
  delete_user: [1, 1, async ({ api }, name) => void await api.find("DELETE", path`users/${name}`)],
  delete_vhost: [
    1,
    1,
    (call, name) => remove(call, path`vhosts/${name}`, `the virtual host "${name}"`, EXIT.data),
  ],
  export_definitions: [1, 1, exportDefinitions],
  import_definitions: [0, 1, importDefinitions],
  is_running: IS_RUNNING,
  node_health_check: check("local-alarms", "Health check passed"),
  ping: check("virtual-hosts", "Ping succeeded"),
  purge_queue: [
    1,
    1,
    (call, name) =>
      remove(call, path`queues/${call.vhost}/${name}/contents`, `the queue "${name}"`, EXIT.data),
  ],
  server_version: [0, 0, version],
  set_permissions: [4, 4, setPermissions],
  set_policy: [3, 3, setPolicy],
  set_user_tags: [1, Infinity, setUserTags],
  status: [0, 0, status],
  version: [0, 0, version],
  // Its operand is a file with a process ID, which nothing here has.
  wait: [0, 1, check("virtual-hosts")[2]],
};

function commandNamed(name: CommandOf<"rabbitmqctl">): Command {
  if (name in COMMANDS) return COMMANDS[name as keyof typeof COMMANDS];
  const least = name === "list_user_permissions" ? 1 : 0;
  return [least, Infinity, ({ api, options }) => formatList(name as ListCommand, api, options)];
}

export const rabbitmqctl: Program = async (process) => {
  const { command, options } = readCommandLine("rabbitmqctl", process);
  const formatter = options.get("formatter");
  if (formatter !== undefined && (formatter !== "json" || command in COMMANDS)) {
    throw new Unsupported(`${process.name} ${command} --formatter ${formatter}`);
  }

  const [least, most, run] = commandNamed(command);
  const { operands } = options;
  if (operands.length < least || operands.length > most) {
    const problem = operands.length < least ? "too few" : "too many";
    throw new Failure(`${command} has ${problem} arguments`, EXIT.usage);
  }

  const usualSeconds = WAIT_SECONDS[command];
  const waitSeconds = usualSeconds && (Number(options.get("timeout")) || usualSeconds);
  const api = await Management.ofNode(process, options.get("node"), (waitSeconds ?? 0) * 1_000);
  const vhost = options.get("vhost") ?? "/";
  const lines = await run({ process, api, options, vhost }, ...operands) ?? [];
  await process.stdout.write(lines.map((line) => `${line}\n`).join(""));
};
