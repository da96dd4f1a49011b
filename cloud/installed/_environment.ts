/** The variables of an installed program. Like a container's, they say nothing of this machine's servers or user. */
import { join } from "node:path";
import { isWindows } from "../../_internal/platform.ts";
import { HOSTNAME } from "../drivers/control.ts";

export type Variables = Readonly<Record<string, string>>;

/** The variables by which a program finds the parts of its own installation. */
const INHERITED: readonly RegExp[] = [
  // The loader, the C library and OpenSSL
  /^(?:PATH|(?:DY|NIX_)?LD(?:_\w+)?|NSS_WRAPPER_\w+|OPENSSL_\w+|SSL_CERT_\w+)$/i,
  /^(?:LOCALE_ARCHIVE\w*|(?:GUIX_)?LOCPATH|I18NPATH|TZDIR|ICU_DATA)$/,
  // Extensions and procedural languages
  /^(?:(?:PROJ|GDAL|POSTGIS|CONDA)_\w+|(?:PYTHON|PERL|TCL)\w+|(?:JAVA|ORACLE|R)_HOME|NIX_PGLIBDIR)$/,
  // Windows
  /^(?:System(?:Root|Drive)|windir|ComSpec|PATHEXT|TEMP|TMP)$/i,
];
/** libpq finds the home folder without `HOME` before version 15, and on Windows. */
const CLIENT_FILES: Variables = {
  PGPASSFILE: ".pgpass",
  PGSERVICEFILE: ".pg_service.conf",
  PGSSLCERT: ".postgresql/postgresql.crt",
  PGSSLKEY: ".postgresql/postgresql.key",
  PGSSLROOTCERT: ".postgresql/root.crt",
  PGSSLCRL: ".postgresql/root.crl",
};

/** Returns the variables that every program gets. */
export function baseVariables(home: string): Variables {
  const inherited = Object.entries(globalThis.process.env)
    .filter(([name]) => INHERITED.some((pattern) => pattern.test(name)));
  // On macOS, PostgreSQL does not start without a valid locale.
  return { ...Object.fromEntries(inherited), HOME: home, LC_ALL: "C", TZ: "UTC" };
}

/** Returns the defaults of the connections that a server opens (libpq's manual, "Environment Variables"). */
export function linkVariables(folder: string, port: number): Variables {
  const files = Object.entries(CLIENT_FILES).map(([name, path]) => [name, join(folder, path)]);
  return {
    ...Object.fromEntries(files),
    HOME: folder,
    PGDATA: folder,
    PGSYSCONFDIR: folder,
    PGHOST: isWindows() ? HOSTNAME : folder,
    PGPORT: String(port),
    // The image's server runs as this user of the system. Importing the name from the definition
    // would bring all of PostgreSQL into a test of Redis.
    PGUSER: "postgres",
    PGGSSENCMODE: "disable",
  };
}
