// Opens the connection that a string of libpq names. Nothing else decides where it goes: no environment, no file.
import type { Duplex } from "node:stream";
import { isAnyAddress, isLoopback } from "../../../../_internal/net/address.ts";
import {
  type ConnectionOptions,
  parseConnectionUrl,
  PostgresConnection,
  type ServerSocket,
} from "../../../../orm/postgres/mod.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import { Scanner } from "../../types/scanner.ts";
import type { LinkContainer, SystemContext } from "../context.ts";

/** Parameters that name files of the server. */
const FILE_PARAMETER = /[?&](?<name>passfile|sslcert|sslkey|sslrootcert(?!=system))=/;
const LIBPQ_OPTION =
  /^(?:host|port|dbname|user|pass(?:word$|file)|options|application_name|connect_timeout|ssl)/;
const PARAMETER =
  /(?<name>[^\s=]+)\s*=\s*(?:'(?<quoted>(?:\\.|[^'\\])*)'|(?<bare>(?:\\.|[^\s\\])*))/sy;

export function cannotConnect(detail: string): SqlError {
  return new SqlError("08001", "could not establish connection", { detail });
}

function urlOf(parameters: Iterable<[string, string]>): string {
  return `postgres://?${
    Array.from(parameters, (pair) => pair.map(encodeURIComponent).join("=")).join("&")
  }`;
}

function* parametersOf(text: string): Generator<[string, string]> {
  for (const scanner = new Scanner(text); !scanner.skipSpace().done;) {
    const { name, quoted, bare } = scanner.match(PARAMETER)?.groups ?? {};
    if (name === undefined) {
      const [word] = scanner.match(/\S*/y)!;
      throw cannotConnect(`missing "=" after "${word}" in connection info string`);
    }
    yield [name, (quoted ?? bare!).replace(/\\(.)/gs, "$1")];
  }
}

/** The options of a foreign server with those of the current role's mapping, if there is such a server. */
function serverParameters(
  { catalog, names: { rights } }: SystemContext,
  name: string,
): [string, string][] | undefined {
  const server = catalog.ofKind("server").find((one) => one.name === name);
  if (!server) return undefined;
  rights.require(server, "usage");
  const mappings = catalog.ofKind("user mapping").filter((one) => one.server === server.oid);
  const mapping = mappings.find(({ owner }) => owner === rights.role.oid) ??
    mappings.find(({ owner }) => !owner);
  if (!mapping) throw new SqlError("42704", `user mapping not found for "${rights.role.name}"`);
  // The other options are those of `postgres_fdw`.
  return Object.entries({ ...server.options, ...mapping.options }).filter(([option]) =>
    LIBPQ_OPTION.test(option)
  );
}

/** `target` is a URL, a list such as `dbname=app port=5433`, or the name of a foreign server. */
function optionsOf(backend: SystemContext, target: string): ConnectionOptions {
  const url = /^postgres(?:ql)?:\/\//.test(target)
    ? target
    : urlOf(serverParameters(backend, target) ?? parametersOf(target));

  const decoded = url.replace(/%(?:[4-7][\da-f])/gi, decodeURIComponent);
  const file = FILE_PARAMETER.exec(decoded)?.groups?.name;
  if (file) throw unsupported(`the connection parameter "${file}"`);
  try {
    return parseConnectionUrl(url);
  } catch (error) {
    throw cannotConnect((error as Error).message);
  }
}

function socketOf(stream: Duplex): ServerSocket {
  const chunks: AsyncIterator<Uint8Array> = stream[Symbol.asyncIterator]();
  let rest: Uint8Array = new Uint8Array();
  return {
    async read(into) {
      if (rest.length === 0) {
        const { value, done } = await chunks.next();
        if (done) return null;
        rest = value;
      }
      const length = Math.min(into.length, rest.length);
      into.set(rest.subarray(0, length));
      rest = rest.subarray(length);
      return length;
    },
    write(bytes) {
      stream.write(Uint8Array.from(bytes));
      return Promise.resolve(bytes.length);
    },
    close: () => stream.destroy(),
  };
}

interface Place {
  readonly host?: string | undefined;
  readonly port?: number | undefined;
}

/** Returns the index of the first place that means the engine itself, or -1. */
function indexOfSelf(places: readonly Place[], container: LinkContainer | undefined): number {
  // Where PostgreSQL would use its own Unix socket, the engine tries no other host.
  if (places.some(({ host }) => !host || /^[/@]/.test(host))) return 0;
  if (container === undefined) return -1;

  return places.findIndex(({ host = "", port = container.port }) =>
    port === container.port && (isLoopback(host) || isAnyAddress(host))
  );
}

/** Only a trusted caller may be let in without a password, as it would be in the name of the server. */
export function connect(
  backend: SystemContext,
  target: string,
  isTrusted: boolean,
  signal: AbortSignal,
): Promise<PostgresConnection> {
  const { cluster, config } = backend.database;
  const { host, hosts, hostAddress, port, ...given } = optionsOf(backend, target);
  if (!isTrusted && !given.password) {
    const isLater = backend.version >= 16;
    const secret = isLater ? "password or GSSAPI delegated credentials" : "password";
    throw new SqlError("2F003", `${secret} ${isLater ? "required" : "is required"}`, {
      detail: "Unless you are a superuser, put a password in the connection " +
        `string${isLater ? ", or delegate GSSAPI credentials" : ""}.`,
    });
  }

  const user = given.user ?? cluster.linkContainer?.user ?? config.user;
  const options: ConnectionOptions = {
    ...given,
    ...!isTrusted && { requireAuthentication: ["scram-sha-256", "md5", "password"] },
    user,
    database: given.database ?? user,
    password: given.password ?? (() => {
      throw new Error("no password supplied");
    }),
  };
  const open = (way: ConnectionOptions) =>
    PostgresConnection.connect({ ...options, ...way }, { signal });
  const openSelf = () =>
    open({ sslMode: "disable", socket: () => socketOf(cluster.openLink!(!isTrusted)) });

  const self = indexOfSelf(hosts ?? [{ host: hostAddress ?? host, port }], cluster.linkContainer);
  if (self === 0) return openSelf();
  if (self > 0) return open({ hosts: hosts!.slice(0, self) }).catch(openSelf);
  return open({ ...hosts ? { hosts } : { host, port }, hostAddress } as ConnectionOptions);
}
