/** The `list_…` commands of rabbitmqctl. The columns and the format are those seen of RabbitMQ 4.2. */
import { Unsupported } from "../errors.ts";
import { type Item, type Management, path } from "./_management.ts";
import type { CommandOf, OptionsOf } from "./syntax.ts";

export type ListCommand = Extract<CommandOf<"rabbitmqctl">, `list_${string}`>;

interface List {
  /** @param subject The virtual host, or else the user that the command names. */
  pathOf(subject: string): string;
  readonly columns: readonly string[];
  /** Those that are printed only on request. */
  readonly others?: readonly string[];
}

const ACCESS = ["configure", "write", "read"];
const LISTS: Readonly<Record<ListCommand, List>> = {
  list_bindings: {
    pathOf: (vhost) => path`bindings/${vhost}`,
    // deno-fmt-ignore
    columns: [
      "source_name", "source_kind", "destination_name", "destination_kind", "routing_key", "arguments",
    ],
  },
  list_connections: {
    pathOf: () => "connections",
    columns: ["user", "peer_host", "peer_port", "state"],
    others: ["name", "vhost", "channels", "host", "port", "frame_max", "timeout", "connected_at"],
  },
  list_exchanges: {
    pathOf: (vhost) => path`exchanges/${vhost}`,
    columns: ["name", "type"],
    others: ["durable", "auto_delete", "internal", "arguments", "policy"],
  },
  list_permissions: {
    pathOf: (vhost) => path`vhosts/${vhost}/permissions`,
    columns: ["user", ...ACCESS],
  },
  list_policies: {
    pathOf: (vhost) => path`policies/${vhost}`,
    columns: ["vhost", "name", "pattern", "apply-to", "definition", "priority"],
  },
  list_queues: {
    pathOf: (vhost) => path`queues/${vhost}`,
    columns: ["name", "messages"],
    // deno-fmt-ignore
    others: [
      "messages_ready", "messages_unacknowledged", "consumers", "durable", "auto_delete",
      "exclusive", "arguments", "policy", "operator_policy", "type", "state",
    ],
  },
  list_user_permissions: {
    pathOf: (user) => path`users/${user}/permissions`,
    columns: ["vhost", ...ACCESS],
  },
  list_users: { pathOf: () => "users", columns: ["user", "tags"] },
  list_vhosts: {
    pathOf: () => "vhosts",
    columns: ["name"],
    others: ["description", "tags", "tracing", "default_queue_type"],
  },
};

/** Adds the columns that the API has under other names. */
function withColumns(item: Item): Item {
  return {
    user: item["name"],
    source_name: item["source"],
    source_kind: "exchange",
    destination_name: item["destination"],
    destination_kind: item["destination_type"],
    ...item,
  };
}

function formatCell(column: string, value: unknown): string {
  if (Array.isArray(value)) return `[${value.join(", ")}]`;
  if (column !== "arguments") {
    return typeof value === "object" && value !== null ? JSON.stringify(value) : `${value ?? ""}`;
  }
  const pairs = Object.entries(value as Item).map((pair) =>
    pair.map((part) => JSON.stringify(part))
  );
  return `[${pairs.map((pair) => `{${pair}}`)}]`;
}

function formatJson(items: readonly Item[], columns: readonly string[]): string[] {
  const rows = items.map((item, at) => {
    const entries = columns.map((column) => [column, item[column] ?? ""]);
    return `${at === 0 ? "" : ","}${JSON.stringify(Object.fromEntries(entries))}`;
  });
  return ["[", ...rows, "]"];
}

/** Returns the lines of a list. Scripts skip those before the rows by their number or their first word. */
export async function formatList(
  command: ListCommand,
  api: Management,
  options: OptionsOf<"rabbitmqctl">,
): Promise<string[]> {
  const { pathOf, columns: usual, others = [] } = LISTS[command];
  const named = options.operands.flatMap((operand) => operand.split(",")).filter(Boolean);
  const subject = command === "list_user_permissions" ? named.shift() : options.get("vhost");
  const columns = named.length > 0 ? named : usual;
  const missing = columns.find((column) => !usual.includes(column) && !others.includes(column));
  if (missing !== undefined) throw new Unsupported(`the column ${missing} of ${command}`);

  const items = (await api.call<Item[]>("GET", pathOf(subject ?? "/"))).map(withColumns);
  if (options.get("formatter") === "json") return formatJson(items, columns);

  const heading = [
    ...command === "list_queues" ? ["Timeout: 60.0 seconds ..."] : [],
    `Listing ${command.slice("list_".length)} ...`,
  ];
  const isSilent = options.has("silent");
  const hasHeader = items.length > 0 && !isSilent && !options.has("no-table-headers");
  return [
    ...isSilent || options.has("quiet") ? [] : heading,
    ...hasHeader ? [columns.join("\t")] : [],
    ...items.map((item) => columns.map((column) => formatCell(column, item[column])).join("\t")),
  ];
}
