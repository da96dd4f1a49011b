/** Reads libpq's environment variables. */
import process from "node:process";
import { optionalVariable } from "../../_internal/permissions.ts";
import { type Draft, finishDraft, setParameter } from "./_url_parameters.ts";
import { setPlaces } from "./connection_url.ts";
import type { ConnectionOptions } from "./options.ts";

/** What libpq's variables are called in a URL. */
const VARIABLES: Readonly<Record<string, string>> = {
  PGUSER: "user",
  PGPASSWORD: "password",
  PGDATABASE: "dbname",
  PGSSLMODE: "sslmode",
  PGSSLROOTCERT: "sslrootcert",
  PGSSLCERT: "sslcert",
  PGSSLKEY: "sslkey",
  PGCHANNELBINDING: "channel_binding",
  PGTARGETSESSIONATTRS: "target_session_attrs",
  PGCONNECT_TIMEOUT: "connect_timeout",
  PGAPPNAME: "application_name",
  PGOPTIONS: "options",
  PGHOSTADDR: "hostaddr",
  PGPASSFILE: "passfile",
  PGREQUIREAUTH: "require_auth",
  PGSSLMINPROTOCOLVERSION: "ssl_min_protocol_version",
  PGSSLMAXPROTOCOLVERSION: "ssl_max_protocol_version",
  PGCLIENTENCODING: "client_encoding",
  PGSSLNEGOTIATION: "sslnegotiation",
  PGLOADBALANCEHOSTS: "load_balance_hosts",
  PGSSLCERTMODE: "sslcertmode",
  // Protections that are not implemented are refused, not passed over.
  PGGSSENCMODE: "gssencmode",
  PGSSLCRL: "sslcrl",
  PGSSLCRLDIR: "sslcrldir",
  PGREQUIREPEER: "requirepeer",
  PGREQUIRESSL: "requiressl",
};

/**
 * Reads libpq's environment variables (`PGHOST`, `PGUSER`, …). Nothing else here does: pass the result
 * on, with what should override it. Needs `--allow-env=PG*`.
 *
 * @throws {DatabaseError} With code `bad_query` if one has a value that cannot be.
 */
export function environmentOptions(): ConnectionOptions {
  const options: Draft = { pool: {} };
  setPlaces(options, {
    hosts: (process.env.PGHOST ?? "").split(","),
    ports: (process.env.PGPORT ?? "").split(","),
  });
  for (const [variable, name] of Object.entries(VARIABLES)) {
    const value = process.env[variable];
    if (value) setParameter(options, name, value);
  }
  return finishDraft(options).connection;
}

/** Returns `PGPASSWORD`, if the program may read it. */
export function environmentPassword(): string | undefined {
  return optionalVariable("PGPASSWORD");
}
