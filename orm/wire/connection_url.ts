/** Reads libpq's connection URLs. */
import {
  type Draft,
  finishDraft,
  integer,
  refuse,
  setParameter,
  type UrlOptions,
} from "./_url_parameters.ts";
import type { ConnectionOptions, HostOptions } from "./options.ts";

/** A percent-encoded part of a URL. */
function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    refuse(
      "Cannot read the database's URL: a percent sign is not followed by UTF-8 in hexadecimal",
    );
  }
}

/** How many servers a URL may name. */
const MAX_HOSTS = 100;

/** Where the servers are, as lists of as many texts; an empty text is the default. */
interface Places {
  hosts: readonly string[];
  ports: readonly string[];
}

/** Puts the places into the options: one port stands for all hosts. */
export function setPlaces(options: ConnectionOptions, { hosts, ports }: Places): void {
  if (hosts.length > MAX_HOSTS || ports.length > MAX_HOSTS) {
    refuse(`Cannot use more than ${MAX_HOSTS} hosts`);
  }
  if (ports.length > 1 && ports.length !== hosts.length) {
    refuse(`Cannot match ${ports.length} ports to ${hosts.length} hosts`);
  }
  const places = hosts.map((host, at): HostOptions => {
    const port = ports[ports.length === 1 ? 0 : at] ?? "";
    return {
      ...(host !== "" && { host }),
      ...(port !== "" && { port: integer("port", port, 65_535) }),
    };
  });
  if (places.length > 1) options.hosts = places;
  else Object.assign(options, places[0]);
}

/**
 * Reads a URL as libpq does (PostgreSQL 15, section 34.1.1.2):
 * `postgres://user:password@host:port/database?sslmode=verify-full&application_name=x`. A Unix
 * socket's folder is given percent-encoded as the host, or as the parameter `host`. Several servers
 * are separated by commas: `postgres://one:5432,two:5433/database?target_session_attrs=primary`; there
 * may be 100 of them. The environment is not looked at; see {@linkcode environmentOptions}.
 *
 * The parameters of `pg` and Prisma are read too. Those of a pool, such as `connection_limit`,
 * are not part of the result: give the pool the URL itself.
 *
 * @throws {DatabaseError} With code `bad_query` if it is no such URL, or has an unknown parameter.
 *
 * @example
 * ```ts
 * import { parseConnectionUrl } from "@groundwork/std/orm/postgres";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(parseConnectionUrl("postgres://ada:s%2Fecret@db.example/app?sslmode=verify-full"), {
 *   user: "ada",
 *   password: "s/ecret",
 *   host: "db.example",
 *   database: "app",
 *   sslMode: "verify-full",
 * });
 * ```
 */
export function parseConnectionUrl(url: string): ConnectionOptions {
  return readUrl(url).connection;
}

/** Reads a URL, with the parameters that only a pool takes. */
export function readUrl(url: string): UrlOptions {
  // A login may hold ? and #, and nothing ends at #: libpq reads it so.
  const parts = /^postgres(?:ql)?:\/\/(?:([^@/]*)@)?([^/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s.exec(url);
  if (parts === null) {
    refuse("Cannot read the database's URL: it is postgres://user:password@host:port/database");
  }
  const [, login, address = "", database, query] = parts;
  const options: Draft = { pool: {} };
  if (login !== undefined && login !== "") {
    const colon = login.indexOf(":");
    const user = decode(colon < 0 ? login : login.slice(0, colon));
    if (user !== "") options.user = user;
    if (colon >= 0) options.password = decode(login.slice(colon + 1));
  }
  const places: Places = { hosts: [], ports: [] };
  const found = address.split(",").map((text) => {
    const place = /^(\[[^\]]*\]|[^:]*)(?::(\d*))?$/.exec(text);
    if (place === null) refuse("Cannot read the host in the database's URL");
    return { host: decode(place[1]!).replace(/^\[(.*)\]$/, "$1"), port: place[2] ?? "" };
  });
  places.hosts = found.map(({ host }) => host);
  places.ports = found.map(({ port }) => port);
  if (database) options.database = decode(database);
  for (const pair of query?.split("&").filter((pair) => pair !== "") ?? []) {
    const equals = pair.indexOf("=");
    if (equals <= 0) {
      refuse("Cannot read the parameters of the database's URL: name=value is expected");
    }
    const name = decode(pair.slice(0, equals));
    const encoded = pair.slice(equals + 1);
    // `URLSearchParams` writes a space as `+`, but libpq keeps it, as in `UTC+2`.
    const isForm = name === "options" && /^-c\+|\+-[c-]/.test(encoded) && !/ |%20/.test(encoded);
    const value = decode(isForm ? encoded.replaceAll("+", " ") : encoded);

    if (name === "host") places.hosts = value.split(",");
    else if (name === "port") places.ports = value.split(",");
    else setParameter(options, name, value);
  }
  // If no host has a port, that counts as one default port rather than a list.
  if (places.ports.every((port) => port === "")) places.ports = [""];
  setPlaces(options, places);
  return finishDraft(options);
}
