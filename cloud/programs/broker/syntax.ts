/** The command lines of the brokers' programs, so that a script can be checked without loading those. */
import { getopt, type OptionName, type Options } from "../_getopt.ts";
import { Failure, Unsupported } from "../errors.ts";
import { BROKER_CLIENTS } from "../names.ts";
import { isKnownPlugin } from "./plugins.ts";

type BrokerClient = typeof BROKER_CLIENTS[number];
type Call = { readonly name: string; readonly args: readonly string[] };

const NODE_OPTIONS = {
  "node=": "n",
  "timeout=": "t",
  "erlang-cookie=": "",
  longnames: "l",
  quiet: "q",
  silent: "s",
} as const;
const KAFKA_OPTIONS = { "bootstrap-server=": "", "command-config=": "" } as const;

/** Each program's options, and its commands, which are its first operands. */
const SYNTAX = {
  rabbitmqctl: {
    options: {
      ...NODE_OPTIONS,
      "vhost=": "p",
      "formatter=": "",
      "no-table-headers": "",
      "apply-to=": "",
      "priority=": "",
      "description=": "",
      "tags=": "",
      "default-queue-type=": "",
      "pid=": "P",
      "if-empty": "e",
      "if-unused": "u",
    },
    // deno-fmt-ignore
    commands: [
      "add_user", "add_vhost", "authenticate_user", "await_startup", "change_password",
      "check_alarms", "check_local_alarms", "check_port_connectivity", "check_port_listener",
      "check_running", "check_virtual_hosts", "clear_permissions", "clear_policy", "cluster_status",
      "delete_queue", "delete_user", "delete_vhost", "export_definitions", "import_definitions",
      "is_running", "list_bindings", "list_connections", "list_exchanges", "list_permissions",
      "list_policies", "list_queues", "list_user_permissions", "list_users", "list_vhosts",
      "node_health_check", "ping", "purge_queue", "server_version", "set_permissions", "set_policy",
      "set_user_tags", "status", "version", "wait",
    ],
  },
  "rabbitmq-plugins": {
    options: {
      ...NODE_OPTIONS,
      offline: "",
      online: "",
      enabled: "E",
      "implicitly-enabled": "e",
      minimal: "m",
    },
    commands: ["enable", "is_enabled", "list"],
  },
  // Version 1 takes the fields as `name=value`, and version 2 as options.
  rabbitmqadmin: {
    options: {
      "host=": "H",
      "port=": "P",
      "username=": "u",
      "password=": "p",
      "vhost=": "V",
      "format=": "f",
      quiet: "q",
      "non-interactive": "",
      idempotently: "",
      "name=": "",
      "type=": "",
      "durable=": "",
      "auto-delete=": "",
      "arguments=": "",
      "source=": "",
      "destination=": "",
      "destination-type=": "",
      "routing-key=": "k",
      "exchange=": "e",
      "payload=": "m",
      "properties=": "",
      "file=": "",
    },
    // deno-fmt-ignore
    commands: [
      "declare binding", "declare exchange", "declare permission", "declare policy", "declare queue",
      "declare user", "declare vhost", "delete exchange", "delete policy", "delete queue",
      "delete user", "delete vhost", "list bindings", "list exchanges", "list permissions",
      "list policies", "list queues", "list users", "list vhosts", "purge queue", "publish message",
      "publish", "import", "export", "definitions import", "definitions export",
    ],
  },
  "kafka-topics": {
    options: {
      ...KAFKA_OPTIONS,
      create: "",
      list: "",
      describe: "",
      alter: "",
      delete: "",
      "topic=": "",
      "partitions=": "",
      "replication-factor=": "",
      "config=": "",
      "if-exists": "",
      "if-not-exists": "",
      "exclude-internal": "",
    },
    commands: [""],
  },
  "kafka-broker-api-versions": { options: KAFKA_OPTIONS, commands: [""] },
  cub: { options: { "bootstrap-servers=": "b", "config=": "c" }, commands: ["kafka-ready"] },
  rpk: {
    options: {
      "brokers=": "",
      "api-urls=": "",
      "config-opt=": "X",
      "user=": "",
      "password=": "",
      "sasl-mechanism=": "",
      "partitions=": "p",
      "replicas=": "r",
      "topic-config=": "c",
      "if-not-exists": "",
      dry: "d",
      watch: "w",
      "exit-when-healthy": "e",
    },
    // deno-fmt-ignore
    commands: [
      "topic create", "topic delete", "topic list", "topic ls", "cluster health", "cluster info",
    ],
  },
} as const;

type Name = keyof typeof SYNTAX;
export type CommandOf<Program extends Name> = typeof SYNTAX[Program]["commands"][number];
export type OptionsOf<Program extends Name> = Options<
  OptionName<keyof typeof SYNTAX[Program]["options"]>
>;

/** A command line. The operands of its options are those after the command. */
export interface CommandLine<Program extends Name> {
  readonly command: CommandOf<Program>;
  readonly options: OptionsOf<Program>;
}

/** The programs that have the command line of another. */
const ALIASES = { "rabbitmq-diagnostics": "rabbitmqctl", ub: "cub" } as const;

function nameOf(program: BrokerClient): Name {
  return program === "rabbitmq-diagnostics" || program === "ub" ? ALIASES[program] : program;
}

/** @throws {Unsupported} For an option or a command that we lack. */
export function readCommandLine<Program extends Name>(
  program: Program,
  call: Call,
): CommandLine<Program> {
  const options = getopt(call, SYNTAX[program].options);
  const { operands } = options;
  const commands: readonly string[] = SYNTAX[program].commands;
  const wordsOf = (command: string) => command.split(" ").filter(Boolean);

  const command = commands.find((command) =>
    wordsOf(command).every((word, at) => operands[at] === word)
  );
  if (command === undefined) {
    if (operands.length === 0) throw new Failure("a command is missing");
    const named = operands.slice(0, wordsOf(commands[0]!).length);
    throw new Unsupported([call.name, ...named].join(" "));
  }
  operands.splice(0, wordsOf(command).length);
  return { command, options } as CommandLine<Program>;
}

/** @throws {Unsupported} For a plug-in that we lack. */
export function refuseUnknownPlugins(names: readonly string[]): void {
  const missing = names.find((name) => !isKnownPlugin(name));
  if (missing !== undefined) throw new Unsupported(`the plug-in ${missing}`);
}

export function isBrokerClient(name: string): name is BrokerClient {
  return BROKER_CLIENTS.some((client) => client === name);
}

/**
 * @param unknown Stands for a word that is known only when the script runs.
 * @throws {Unsupported} For an option, a command or a plug-in that we lack.
 */
export function refuseUnknownCommand(
  name: BrokerClient,
  args: readonly string[],
  unknown: string,
): void {
  const program = nameOf(name);
  const { operands } = getopt({ name, args }, SYNTAX[program].options);
  const wordCount = SYNTAX[program].commands[0].split(" ").length;
  if (operands.slice(0, wordCount).includes(unknown)) return;

  const { command, options } = readCommandLine(program, { name, args });
  if (command !== "enable") return;
  refuseUnknownPlugins(options.operands.filter((plugin) => plugin !== unknown));
}
