/** Kafka's listeners: which of a container's ports speak its protocol, and with which logins. */
import type { Container } from "../../image_settings/container.ts";

/** A broker's configs, by Kafka's names. */
export type KafkaConfigs = ReadonlyMap<string, string>;

/** An entry of `listeners` or `advertised.listeners`. */
export interface Listener {
  /** In upper case. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

const DEFAULT_PORT = "9092";
const THIS_MACHINE = /^(?:localhost|127\.0\.0\.1|host\.docker\.internal)$/;

/** Reads `NAME://host:port`, with commas between the entries. */
export function parseListeners(text: string | undefined): Listener[] {
  const entries = text?.matchAll(/(?:(?<name>[\w-]+):\/\/)?(?<host>[^\s,/]*):(?<port>\d+)/g) ?? [];
  return [...entries].map(({ groups }) => ({
    name: groups!["name"]?.toUpperCase() ?? "PLAINTEXT",
    host: groups!["host"]!,
    port: Number(groups!["port"]),
  }));
}

/** Returns the listeners of clients. The first is the one that clients on this machine use. */
function clientListeners(container: Container, configs: KafkaConfigs): Listener[] {
  const advertised = parseListeners(configs.get("advertised.listeners"));
  const controllers = configs.get("controller.listener.names")?.toUpperCase().split(/\s*,\s*/) ??
    ["CONTROLLER"];
  const bound = parseListeners(configs.get("listeners"));
  // A listener that is only advertised is found behind the port that it is advertised with.
  const implied = advertised.filter(({ name }) => !bound.some((other) => other.name === name))
    .map((listener) => {
      const mapping = container.ports.find(({ published }) => published === listener.port);
      return THIS_MACHINE.test(listener.host)
        ? { ...listener, port: mapping?.target ?? listener.port }
        : listener;
    });
  const all = [...bound, ...implied].filter(({ name }) => !controllers.includes(name));

  const rankOf = ({ name, port }: Listener): number => {
    const isPublished = container.ports.some(({ target }) => target === port);
    const isForMachine = advertised.some((other) =>
      other.name === name && THIS_MACHINE.test(other.host)
    );
    return 2 * Number(isPublished) + Number(isForMachine);
  };
  return all.length > 0
    ? all.sort((a, b) => rankOf(b) - rankOf(a))
    : parseListeners(`PLAINTEXT://:${configs.get("port") ?? DEFAULT_PORT}`);
}

function protocolOf({ name }: Listener, configs: KafkaConfigs): string {
  const pairs = configs.get("listener.security.protocol.map")?.toUpperCase().split(",") ?? [];
  const mapped = pairs.map((pair) => pair.trim().split(":")).find(([key]) => key === name)?.[1];
  return mapped ?? (/^(?:SSL|SASL_\w+)$/.test(name) ? name : "PLAINTEXT");
}

/** Removes Java's two kinds of comment from a JAAS configuration, except within quotes. */
function withoutComments(jaas: string): string {
  const tokens = /"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|\/\/.*|\/\*[^]*?(?:\*\/|$)/g;
  return jaas.replace(tokens, (token) => token.startsWith("/") ? " " : token);
}

/** Returns the passwords by user name, from JAAS' `user_NAME="password"` or from Bitnami's lists. */
function readUsers(
  container: Container,
  configs: KafkaConfigs,
  { name }: Listener,
): Record<string, string> {
  const mechanisms = configs.get("sasl.enabled.mechanisms") ?? "PLAIN";
  if (!/PLAIN|SCRAM/i.test(mechanisms)) container.refuse(`the mechanism ${mechanisms}`);

  const prefix = `listener.name.${name.toLowerCase().replaceAll("_", ".")}.`;
  const file = /-Djava\.security\.auth\.login\.config==?(\S+)/.exec(
    container.variable("KAFKA_OPTS") ?? "",
  )?.[1];
  const inline = [...configs].filter(([key]) =>
    key.endsWith("sasl.jaas.config") &&
    (key.replaceAll("_", ".").startsWith(prefix) || key.startsWith("sasl"))
  );
  const text = inline.length > 0 || file === undefined
    ? inline.map(([, value]) => withoutComments(value)).join("\n")
    : /\bKafkaServer\s*\{[^}]*/.exec(withoutComments(container.read(file)))?.[0] ?? "";
  const users = [...text.matchAll(/\buser_([^\s=]+)\s*=\s*["']([^"']+)/g)].map((match) =>
    match.slice(1)
  );
  if (users.length > 0) return Object.fromEntries(users);
  if (!container.isBitnami) {
    container.refuse(`the listener ${name}, with logins that are not in a JAAS configuration,`);
  }

  const names = (container.needed("KAFKA_CLIENT_USERS") ?? "user").split(/[,;]/);
  const passwords = (container.needed("KAFKA_CLIENT_PASSWORDS") ?? "bitnami").split(/[,;]/);
  if (names.length !== passwords.length) {
    container.fail("each user needs one password", "KAFKA_CLIENT_USERS");
  }
  return Object.fromEntries(names.map((user, index) => [user, passwords[index]!]));
}

/** Returns the ports of a broker that serve no clients here, each with what it is for. */
export function idleListeners(
  configs: KafkaConfigs,
  served: readonly number[],
): Record<number, string> {
  const others = parseListeners(configs.get("listeners")).filter(({ port }) =>
    !served.includes(port)
  );
  return Object.fromEntries(others.map(({ name, port }) => [port, `the listener ${name}`]));
}

/** Returns the ports that serve clients, and their logins. One server has them all, so they must be alike. */
export function readListeners(
  container: Container,
  configs: KafkaConfigs,
): { port: number; twinPorts: number[]; users: Record<string, string> | undefined } {
  const [main, ...others] = clientListeners(container, configs) as [Listener, ...Listener[]];
  const protocol = protocolOf(main, configs);
  const published = others.filter(({ port }) =>
    container.ports.some(({ target }) => target === port)
  );
  for (const listener of [main, ...published]) {
    const own = protocolOf(listener, configs);
    if (own.endsWith("SSL")) container.refuse(`the listener ${listener.name} with TLS`);
    if (own !== protocol) container.refuse("publishing listeners both with and without a login");
  }

  const twins = others.filter((other) => protocolOf(other, configs) === protocol);
  return {
    port: main.port,
    twinPorts: [...new Set(twins.map(({ port }) => port))].filter((port) => port !== main.port),
    users: protocol === "SASL_PLAINTEXT" ? readUsers(container, configs, main) : undefined,
  };
}
