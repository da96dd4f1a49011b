import { SqlError } from "../sql_error.ts";
import { isOn, TLS_SETTING } from "../state/settings.ts";
import type { SettingClause } from "../syntax/access_ast.ts";
import type { CommandContext } from "./context.ts";
import { refuseInBlock } from "./transactions.ts";

/** Refuses what belongs to one session or transaction. */
export function refuseSessionOnly(name: string): void {
  if (/^(?:role|session_authorization|transaction_(?!timeout$).*)$/.test(name)) {
    throw new SqlError("55P02", `parameter "${name}" cannot be changed`);
  }
}

/** Without a value, TLS is as the server's options have it. */
function tlsValue(name: string, value: string | undefined): string {
  if (name !== "ssl") return value ?? "";
  return isOn(value ?? "on", name) ? "on" : "off";
}

/** Stores a setting that takes effect at `pg_reload_conf()`. */
export function alterSystem(backend: CommandContext, clause: SettingClause): void {
  const { cluster } = backend.database;
  const { name = "", value } = clause;
  backend.names.rights.requireSuperuser("execute ALTER SYSTEM command");
  refuseInBlock(backend, "ALTER SYSTEM");
  refuseSessionOnly(name);
  const old = Object.fromEntries(cluster.storedSettings);
  const changed = TLS_SETTING.test(name)
    ? { ...old, [name]: tlsValue(name, value) }
    : backend.settings.amend(old, clause, true);
  cluster.folder?.saveCluster();
  cluster.storedSettings = new Map(Object.entries(changed));
}
