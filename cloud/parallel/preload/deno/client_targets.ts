/** Reads where `psql`, `redis-cli` and their kin would connect. */
import { isIP } from "node:net";
import { isOwnAddress } from "../own_addresses.ts";
import { canonicalHost } from "./hosts.ts";

const REDIS_PORT = "6379";
const POSTGRES_PORT = "5432";

const OFFLINE_FLAG = /^(?:--version|--help|-[vV?])$/;
const REDIS_URL = /^\w+:\/\/(?:.*@)?(?<host>\[.*\]|[^:/]*)(?::(?<port>\d+))?/;
/** The options of `redis-cli` that take a value. The first other word begins the command. */
const REDIS_OPTION =
  /^-(?:[hpsaunridDXt]|-(?:user|pass|sni|cacert(?:dir)?|cert|key|tls-ciphers|tls-ciphersuites|eval|pattern|quoted-pattern|count|cursor|top|rdb|functions-rdb|pipe-timeout|lru-test|intrinsic-latency|(?:memkeys|keystats)-samples|show-pushes))$/;
const POSTGRES_URL =
  /^(?:--(?:dbname|maintenance-db)=|-[a-zA-Z]+?)?postgres(?:ql)?:\/\/(?:[^/]*@)?(?<hosts>[^/?]*)/;
const POSTGRES_SETTINGS = /^(?:--(?:dbname|maintenance-db)=|-d)?\s*\w+\s*=/;
const POSTGRES_SETTING = /(?:^|[\s?&=]|^-d)(?<name>host|port)(?:addr)?\s*=\s*'?(?<value>[^\s&']*)/g;
/** A short option may follow others that take no value, as in `-Atp5432`. */
const POSTGRES_OPTION =
  /^(?:--(?<long>host|port)(?:=|$)|-[aAbeEHqstwWxX1]*(?<short>[hp]))(?<value>.*)/;

/** Returns the value that a variable has for the client. */
export type Variables = (name: string) => string | undefined;

/** Each may be a list with commas. */
interface Server {
  host?: string | undefined;
  port?: string | undefined;
}

function readRedis(args: readonly string[]): Server {
  const server: Server = { port: REDIS_PORT };

  for (let at = 0; args[at]?.startsWith("-"); at++) {
    const option = args[at]!;
    if (!REDIS_OPTION.test(option)) continue;
    const value = args[++at] ?? "";

    if (option === "-s") return {};
    if (option === "-h") server.host = value;
    if (option === "-p") server.port = value;
    if (option === "-u") {
      const { host, port } = REDIS_URL.exec(value)?.groups ?? {};
      server.host = host || server.host;
      server.port = port ?? server.port;
    }
  }
  return server;
}

/** Reads a URL, or a text such as `host=localhost port=5432`. */
function readConnectionString(text: string): Server {
  const hosts = POSTGRES_URL.exec(text)?.groups?.["hosts"];
  if (hosts === undefined && !POSTGRES_SETTINGS.test(text)) return {};

  const server: Server = {};
  if (hosts) {
    const addresses = hosts.split(",");
    const ports = addresses.map((address) => /:(\d+)$/.exec(address)?.[1] ?? "");
    server.host = addresses.map((address) => address.replace(/:\d*$/, "")).join();
    if (ports.some(Boolean)) server.port = ports.join();
  }
  for (const { groups } of text.matchAll(POSTGRES_SETTING)) {
    server[groups!["name"] as keyof Server] = groups!["value"];
  }
  return server;
}

/** As in libpq, a connection string outranks the options, and those outrank the variables. */
function readPostgres(args: readonly string[], variables: Variables): Server {
  const server: Server = { host: variables("PGHOST"), port: variables("PGPORT") };
  const connection: Server = {};

  for (const [at, word] of args.entries()) {
    const { long, short, value } = POSTGRES_OPTION.exec(word)?.groups ?? {};
    const name = long ?? (short && (short === "h" ? "host" : "port"));
    if (name) server[name as keyof Server] = value || args[at + 1];
    else if (!/^(?:-v|--set|--variable)$/.test(args[at - 1] ?? "")) {
      Object.assign(connection, readConnectionString(word));
    }
  }

  const { host, port = "" } = { ...server, ...connection };
  return { host, port: port.split(",").map((one) => one || POSTGRES_PORT).join() };
}

/** A process starts without waiting for a lookup, so a name without a domain counts as this machine's. */
function mayBeLocal(given: string): boolean {
  const host = canonicalHost(given);
  if (isOwnAddress(host)) return true;
  return !isIP(host) && /^(?:\/|%2f)|^[^.]*$|\.local(?:host|domain)\.?$/i.test(host);
}

/** Returns the ports of this machine to which a client's arguments, its variables or its default lead. */
export function listLocalPorts(
  name: string,
  args: readonly string[],
  variables: Variables,
): number[] {
  if (args.length === 1 && OFFLINE_FLAG.test(args[0]!)) return [];

  const { host = "", port } = name.endsWith("-cli")
    ? readRedis(args)
    : readPostgres(args, variables);
  return port !== undefined && host.split(",").some(mayBeLocal) ? port.split(",").map(Number) : [];
}
